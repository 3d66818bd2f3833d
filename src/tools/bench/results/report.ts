import { readPageFile } from '../../../base/release/page-file.js';
import { shellWord } from '../../../base/util/text/shell-word.js';
import { isSweep } from '../options.js';
import { millis, whole } from '../text.js';
import type { Work } from '../work.js';
import type { ReportData, Result, StoreResult } from './result.js';
import { flagsOf } from './settings.js';
import { reportTablesOf } from './tables.js';

/** @returns a page that needs no other file. src/ui/bench/ draws it from the data inside. */
export function reportOf(work: Work, result: Result, baseline: Result | null, etcd?: string): string {
  const [script, style] = ['bench.js', 'bench.css'].map(readPageFile);
  if (!script || !style) throw new Error('the report is not built; "npm run build" does');
  const tables = reportTablesOf(work, result, baseline);
  const summary = summaryOf(work, result);
  const flags = flagsOf(result.settings) + (etcd === undefined ? '' : ` --etcd ${shellWord(etcd)}`);
  const page: ReportData = {
    summary,
    flags,
    noun: work.noun,
    isSweep: isSweep(result.settings),
    result,
    baseline,
    tables,
  };
  // The text of a server's error could otherwise close the script element.
  const data = JSON.stringify(page).replaceAll('<', '\\u003c');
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

function summaryOf({ noun }: Work, { stores, settings, isPartial, errors }: Result): string {
  const unit = `${noun}/s`;
  const clauseOf = ({ name, figures, faults, outcome }: StoreResult): string => {
    const { rateWithinLimit, perSecond, p99Ms, longestPauseMs, failed, missing } = figures;
    const parts = [];
    if (rateWithinLimit !== undefined) {
      const rate = rateWithinLimit === null ? 'none of the rates tried' : `${whole(rateWithinLimit)} ${unit}`;
      parts.push(`sustained ${rate} within a p99 of ${settings.p99LimitMs} ms`);
    } else if (perSecond && p99Ms) parts.push(`handled ${whole(perSecond)} ${unit} with a p99 of ${millis(p99Ms)} ms`);
    else parts.push(`handled no ${noun}`);
    if (outcome)
      parts.push(`${outcome === 'within the limit' ? 'met' : 'missed'} the limit of ${settings.p99LimitMs} ms`);
    if (faults.length > 0 && longestPauseMs) parts.push(`paused for up to ${whole(longestPauseMs)} ms`);
    if (failed) parts.push(`failed ${whole(failed)} of the ${noun}`);
    if (missing) parts.push(`lost ${whole(missing)} of the acknowledged puts`);
    return `${name} ${new Intl.ListFormat('en').format(parts)}`;
  };
  let text = stores.map(clauseOf).join('; ');
  if (isPartial) text = `partial result: ${text}`;
  else if (errors.length > 0) text = `the run had errors: ${text}`;
  return `${text[0]!.toUpperCase()}${text.slice(1)}.`;
}
