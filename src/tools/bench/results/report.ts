import { readPageFile } from '../../../base/release/page-file.js';
import type { Result } from './result.js';
import type { Table } from './tables.js';

/** @returns a page that needs no other file. src/ui/bench/ draws it from the data inside. */
export function reportOf(result: Result, baseline: Result | null, tables: readonly Table[]): string {
  const [script, style] = ['bench.js', 'bench.css'].map(readPageFile);
  if (!script || !style) throw new Error('the report is not built; "npm run build" does');
  // The text of a server's error could otherwise close the script element.
  const data = JSON.stringify({ result, baseline, tables }).replaceAll('<', '\\u003c');
  return `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src 'unsafe-inline'; style-src 'unsafe-inline'">
<title>keel bench</title>
<style>${style}</style>
<body>
<noscript>This report needs JavaScript.</noscript>
<script type="application/json" id="data">${data}</script>
<script type="module">${script}</script>
</html>
`;
}
