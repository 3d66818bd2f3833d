/** Writes every generated file of the repository again. */
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseArgs } from 'node:util';
import { ensureBuilt, ensureInstalled, fail, root, say } from './ensure.mjs';
import { apiTypesFile } from './generate/api-types.mjs';
import { errorsPage } from './generate/errors-page.mjs';
import { flagsPage } from './generate/flags-page.mjs';
import { keelVersion } from './generate/keel-version.mjs';
import { pinKubernetes } from './generate/kube-modules.mjs';
import { kubeTables } from './generate/kube-tables.mjs';
import { metricsPage } from './generate/metrics-page.mjs';
import { TESTED_PAGE, withResults } from './release-check/tested-page.mjs';

/** Generators in the order in which they run. Each resolves to `{ 'path/from/root': text }` and writes nothing. */
const GENERATORS = {
  version: keelVersion,
  'kube-tables': kubeTables,
  'kube-types': apiTypesFile,
  flags: flagsPage,
  metrics: metricsPage,
  errors: errorsPage,
  api: apiPage,
  tested: () => ({ [TESTED_PAGE]: withResults(root) }),
};

async function apiPage() {
  await ensureBuilt();
  // Imported late: on a fresh clone its parser is not installed yet.
  const { apiReference } = await import('./api-reference.mjs');
  return { 'docs/reference/api.md': apiReference() };
}

const USAGE = `npm run generate -- [--check | --kubernetes VERSION] [NAME...]

  NAME                   run only these: ${Object.keys(GENERATORS).join(', ')}. Only kube-tables needs Go
  --check                write nothing; fail if a file is not current
  --kubernetes VERSION   first pin Kubernetes' API descriptions to another release, such as 1.37.0
`;

function readArguments() {
  const options = { check: { type: 'boolean' }, kubernetes: { type: 'string' }, help: { type: 'boolean', short: 'h' } };
  try {
    const { values, positionals } = parseArgs({ options, allowPositionals: true });
    const unknown = positionals.find((name) => !Object.hasOwn(GENERATORS, name));
    if (unknown !== undefined) throw new Error(`there is no generator "${unknown}"`);
    if (values.kubernetes !== undefined && (values.check || positionals.length > 0)) {
      throw new Error('--kubernetes writes all files: give it alone');
    }
    return { ...values, names: positionals };
  } catch (error) {
    return fail(`${error.message}\n\n${USAGE}`);
  }
}

function report(problem) {
  say(problem);
  process.exitCode = 1;
}

function store(path, text, check) {
  const file = join(root, path);
  // Git may check files out with CRLF.
  if (existsSync(file) && readFileSync(file, 'utf8').replaceAll('\r\n', '\n') === text) return;
  if (check) return report(`${path} is not current: run "npm run generate" and commit the result`);
  mkdirSync(dirname(file), { recursive: true });
  writeFileSync(file, text);
  say(`wrote ${path}`);
}

const { check, kubernetes, help, names } = readArguments();
if (help) process.stdout.write(USAGE);
else {
  await ensureInstalled();
  if (kubernetes !== undefined) await pinKubernetes(kubernetes).catch((error) => fail(error.message));
  for (const [name, generate] of Object.entries(GENERATORS)) {
    if (names.length > 0 && !names.includes(name)) continue;
    try {
      for (const [path, text] of Object.entries(await generate())) store(path, text, check);
    } catch (error) {
      report(`generator ${name} failed: ${error.message}`);
    }
  }
}
