import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { TestOptions } from 'vitest';
import { findProgram, KEEL_PROGRAM, REPO_ROOT } from '../../support/programs/binaries.js';
import type { CtlResult } from '../../support/programs/run-program.js';
import { runProgram } from '../../support/programs/run-program.js';
import type { ClusterOptions } from '../../support/servers/cluster.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';

export const needsTracing: TestOptions = { ...needs('cc'), ...needsSystem('linux') };

/** Patterns for `hold` and `fail`. */
export const PATHS = {
  segment: '*.wal',
  walDirectory: '*/member/wal',
  mark: '*/wal.synced',
  batch: '*/db-*/+([0-9]).log',
  valueFile: '*.val',
  store: '*/db-+([0-9])',
} as const;

/** The number that stands for a process's main thread. */
export const MAIN_THREAD = 0;

/** A line of a trace. A sync has several: `sync` when it begins, perhaps `held`, and then `synced` or `failed`. */
export interface Call {
  readonly kind: ChangeKind | 'truncate' | 'sync' | 'held' | 'synced' | 'failed' | 'start' | 'print' | 'send' | 'exit';
  readonly thread: number;
  readonly path: string;
  /** The new path of a rename. */
  readonly to: string;
}

export type ChangeKind = 'create' | 'mkdir' | 'write' | 'rename' | 'delete';

/** Runs the built programs under traced-disk.c. Each name has its own trace, and its own order for syncs. Patterns are those of bash. */
export class TracedDisks {
  readonly #dir = realpathSync(mkdtempSync(join(tmpdir(), 'keel-syncs-')));
  readonly #tracer = join(this.#dir, 'traced-disk');
  /** Changes of the files below this directory are traced. */
  readonly root = join(this.#dir, 'files');

  constructor() {
    mkdirSync(this.root);
    execFileSync(findProgram('cc')!, ['-pthread', '-o', this.#tracer, join(REPO_ROOT, 'test/e2e/syncs/traced-disk.c')]);
  }

  /** The words before a command that put it on the disk of this name. */
  wrapper(name: string): string[] {
    return [this.#tracer, this.root, join(this.#dir, `${name}.order`), join(this.#dir, `${name}.trace`)];
  }

  /** The options that put each member of a cluster on the disk of its name. */
  get forCluster(): ClusterOptions {
    return { baseDir: this.root, wrapper: (name) => this.wrapper(name) };
  }

  /** Runs a command line that begins with `keel`, `keelctl` or `keelutl`. */
  run(name: string, [program, ...args]: readonly string[], env: Record<string, string> = {}): Promise<CtlResult> {
    const script = join(dirname(KEEL_PROGRAM), `${program}.js`);
    return runProgram(this.#tracer, { args: [...this.wrapper(name).slice(1), process.execPath, script, ...args], env });
  }

  /** Holds the syncs of the matching paths until `release`. */
  hold(name: string, pattern = '*'): void {
    this.#order(name, `hold ${pattern}`);
  }

  /** Fails the nth of the next syncs of the matching paths with EIO. The other syncs succeed. */
  fail(name: string, pattern: string, nth = 1): void {
    this.#order(name, `fail ${nth} ${pattern}`);
  }

  /** Fails all writes with ENOSPC until `release`. */
  fill(name: string): void {
    this.#order(name, 'full');
  }

  release(name: string): void {
    this.#order(name, '');
  }

  calls(name: string): Call[] {
    const lines = readFileSync(join(this.#dir, `${name}.trace`), 'utf8').split('\n');
    return lines.slice(0, -1).map((line) => {
      const [kind, thread, path, to] = line.split('\t') as [Call['kind'], string, string, string];
      return { kind, thread: Number(thread), path, to };
    });
  }

  /** Whether the trace has a call of this kind, on a path or to a path that matches. */
  has(name: string, kind: Call['kind'], path = /./): boolean {
    return this.calls(name).some((call) => call.kind === kind && path.test(call.to || call.path));
  }

  [Symbol.dispose](): void {
    rmSync(this.#dir, { recursive: true, force: true });
  }

  #order(name: string, text: string): void {
    const path = join(this.#dir, `${name}.order`);
    writeFileSync(`${path}.new`, text);
    renameSync(`${path}.new`, path);
  }
}
