/** A fixture is an archive of all that one release has stored, with a record of what that release has read from it. */
import { execFileSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, brotliDecompressSync, constants } from 'node:zlib';
import { REPO_ROOT } from '../programs/binaries.js';
import type { Content, KubeObject } from './stored-forms.js';

export const FIXTURES = join(REPO_ROOT, 'test/testdata/releases');

/** The file frozen.json in a fixture. */
export interface Frozen {
  /** The Unix time in ms at which the fixture was complete. */
  readonly at: number;
  /** The content of the directory `data`, whose member was killed. */
  readonly data: Content;
  /** The content before the last write, which `snapshot.db` and the directory `backup` have. */
  readonly saved: Content;
  readonly cluster: Content;
  readonly kube: readonly KubeObject[];
}

const BYTES_MAX = 16 << 20;

/** @param check sees the archive before its compression */
export function pack(dir: string, file: string, check: (archive: Buffer) => void): void {
  // Each segment of a WAL has 64 MB, nearly all of them zeros.
  execFileSync('find', [dir, '-size', '+1M', '-exec', 'fallocate', '--dig-holes', '{}', ';']);
  const flags = ['--sparse', '--sort=name', '--owner=0', '--group=0', '--numeric-owner'];
  const archive = execFileSync('tar', ['-c', ...flags, '-C', dir, '.'], { maxBuffer: BYTES_MAX });
  check(archive);
  // The large window finds what the members of a cluster, and a log and its store, have in common.
  writeFileSync(file, brotliCompressSync(archive, { params: { [constants.BROTLI_PARAM_LGWIN]: 24 } }));
}

export const fixtureFile = (version: string, folder = FIXTURES): string => join(folder, `${version}.tar.br`);

export function unpack(version: string, dir: string): Frozen {
  const input = brotliDecompressSync(readFileSync(fixtureFile(version)));
  execFileSync('tar', ['-x', '--no-same-owner', '-f', '-', '-C', dir], { input });
  return JSON.parse(readFileSync(join(dir, 'frozen.json'), 'utf8'));
}

/** Returns the variable that sets the clock of Keel's programs back to a fixture's time, at which its certificates are valid. */
export function clockAt({ at }: Frozen): { NODE_OPTIONS: string } {
  const shift = `const { now } = Date; Date.now = () => now() + ${at - Date.now()};`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(shift)}` };
}
