import { execFile } from 'node:child_process';
import { mkdtempSync, readFileSync, realpathSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect } from 'vitest';
import type { ClusterStatus } from '../../src/cluster/status.js';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';

export interface Ran {
  readonly code: number;
  /** Standard output, and then standard error. */
  readonly text: string;
}

/** A hint has the path of its program, unless that is on the PATH. test/cli/hints.test.ts checks those paths. */
export function withShortHints(text: string): string {
  return text.replace(/"node [^"]*?\b(keel|keelctl)\.js'? /g, '"$1 ');
}

export function runIn(cwd: string, program: string, args: readonly string[]): Promise<Ran> {
  return new Promise((resolve) => {
    const child = execFile(program, args, { cwd, maxBuffer: 1 << 26 }, (err, stdout, stderr) =>
      resolve({ code: err === null ? 0 : Number(err.code ?? -1), text: withShortHints(stdout + stderr) }),
    );
    child.stdin?.end();
  });
}

/** A folder, whose path has a space, in which a test gives the commands of `keel cluster`. */
export class LocalCluster {
  dir = realpathSync(mkdtempSync(join(tmpdir(), 'keel local-')));

  get file(): string {
    return join(this.dir, 'cluster.config.json');
  }

  static async of(names: readonly string[], more: object = {}): Promise<LocalCluster> {
    const cluster = new LocalCluster();
    // `add` takes the ports after the highest one, so reserve some more.
    const ports = (await freePorts(2 * names.length + 12)).sort((a, b) => a - b);
    const members = names.map((name, i) => ({
      name,
      listenClientUrls: `http://127.0.0.1:${ports[2 * i]}`,
      listenPeerUrls: `http://127.0.0.1:${ports[2 * i + 1]}`,
    }));
    writeFileSync(cluster.file, JSON.stringify({ dataDir: 'data', flags: {}, members, ...more }, null, 2));
    return cluster;
  }

  /** A running member may delete a file while it is copied, so the status of `cp` does not count. */
  async copy(): Promise<LocalCluster> {
    const copy = new LocalCluster();
    await runIn(this.dir, 'cp', ['-a', '.', copy.dir]);
    return copy;
  }

  rename(): void {
    renameSync(this.dir, `${this.dir}+`);
    this.dir += '+';
  }

  run(line: string): Promise<Ran> {
    return runIn(this.dir, process.execPath, [KEEL_PROGRAM, 'cluster', ...line.split(' ')]);
  }

  /** @returns the output of a command that must succeed */
  async ok(line: string): Promise<string> {
    const { code, text } = await this.run(line);
    expect(code, `${line}: ${text}`).toBe(0);
    return text;
  }

  /** @returns the output of a command that must fail */
  async refused(line: string): Promise<string> {
    const { code, text } = await this.run(line);
    expect(code, `${line}: ${text}`).toBe(1);
    return text;
  }

  async status(): Promise<ClusterStatus> {
    return JSON.parse(await this.ok('status --json'));
  }

  edit(from: string | RegExp, to: string): void {
    writeFileSync(this.file, readFileSync(this.file, 'utf8').replace(from, to));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.run('stop');
    rmSync(this.dir, { recursive: true, force: true });
  }
}

/** Asks Linux for the state of a process. */
export function processState(pid: number | null): 'runs' | 'paused' | 'gone' {
  try {
    // A process that is exiting, or that nobody has reaped, has no command line.
    if (readFileSync(`/proc/${pid}/cmdline`).length === 0) return 'gone';
    return /\) T /.test(readFileSync(`/proc/${pid}/stat`, 'utf8')) ? 'paused' : 'runs';
  } catch {
    return 'gone';
  }
}
