/** Lets the previous release write its stored forms, and keeps them as a fixture for test/e2e/releases.test.ts. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, mkdirSync, realpathSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { findProgram, missingProgram, REPO_ROOT } from '../support/programs/binaries.js';
import { FIXTURES, fixtureFile, pack } from '../support/releases/fixtures.js';
import { freeze } from '../support/releases/freeze.js';
import { PREVIOUS_VERSION } from '../support/releases/versions.js';
import { suiteArgs } from './suite-args.js';

const USAGE = `usage: npm run suite -- freeze [--keel PROGRAM --version X.Y.Z] [--out DIR]

  --keel PROGRAM   bin/keel of another release; default: keel-previous
  --version X.Y.Z  the version of that release
  --out DIR        default: test/testdata/releases

It needs Linux, GNU tar, etcdctl, and "unshare --map-root-user --mount --net --uts".
`;

/** Releases store their paths and the name of their host, so they run in namespaces that have neutral ones. */
const DIR = '/srv/keel';
const SETUP = 'mount -t tmpfs none /srv && hostname keel && ip link set lo up && KEEL_TEST_ISOLATED=1 exec "$@"';

const text = { type: 'string' } as const;
const { keel, version = PREVIOUS_VERSION, out = FIXTURES } = suiteArgs(USAGE, { keel: text, version: text, out: text });
const missing = missingProgram('etcdctl') ?? (keel === undefined ? missingProgram('keel-previous') : undefined);
if (missing !== undefined) throw new Error(missing);

if (process.env.KEEL_TEST_ISOLATED !== '1') {
  const namespaces = ['--map-root-user', '--mount', '--net', '--uts'];
  const self = [process.execPath, ...process.argv.slice(1)];
  process.exit(
    spawnSync('unshare', [...namespaces, 'sh', '-c', SETUP, 'sh', ...self], { stdio: 'inherit' }).status ?? 1,
  );
}

mkdirSync(DIR);
const site = { program: resolve(keel ?? findProgram('keel-previous')!), dir: DIR };
const file = fixtureFile(version, out);
if (existsSync(file)) throw new Error(`${file} exists, and a fixture never changes`);
await freeze(site);
mkdirSync(out, { recursive: true });
pack(DIR, file, (archive) => {
  for (const path of [REPO_ROOT, resolve(realpathSync(site.program), '../../..'), dirname(process.execPath)])
    assert(!archive.includes(path), `the stored data has the path ${path}`);
});
console.log(`Keel ${version} is frozen in ${file}`);
