import type { ChildProcessWithoutNullStreams } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { promisify } from 'node:util';
import { REPO_ROOT } from '../programs/binaries.js';
import { until } from '../time/until.js';

export interface GoCommand {
  /**
   * `replay` is a short watch for the key's first event. `lock` reports `turn` each time that it has held the lock.
   * `hold` puts the key with a lease of 20 s, which the client keeps alive.
   */
  readonly op: 'put' | 'get' | 'serializable' | 'members' | 'renew' | 'session' | 'hold' | 'watch' | 'replay' | 'lock';
  readonly key?: string;
  readonly value?: string;
  /** Default: no deadline. */
  readonly timeoutMs?: number;
  readonly requireLeader?: boolean;
}

/** Builds the Go program of this name from test/testdata/ in a folder. @returns its path */
export async function buildGoProgram(name: string, folder: string): Promise<string> {
  cpSync(join(REPO_ROOT, 'test', 'testdata', name), folder, { recursive: true });
  await promisify(execFile)('go', ['build', '-mod=mod', '-buildvcs=false', '-o', name], { cwd: folder });
  return join(folder, name);
}

export const buildGoClient = (folder: string): Promise<string> => buildGoProgram('go-client', folder);

/** A process with etcd's Go client. */
export class GoClient {
  /** Lines of the client's own log. */
  readonly log: string[] = [];
  readonly #child: ChildProcessWithoutNullStreams;
  readonly #results: string[][] = [];

  constructor(program: string, endpoints: readonly string[], { user = '', password = '' } = {}) {
    this.#child = spawn(program, [endpoints.join(), user, password]);
    createInterface(this.#child.stderr).on('line', (line) => this.log.push(line));
    createInterface(this.#child.stdout).on('line', (line) => {
      const [id, result] = JSON.parse(line) as [number, string];
      this.#results[id]?.push(result);
    });
  }

  /**
   * Starts a command. A watch, a lock or a session begins with `created`, and each command ends with `ok` or its error.
   * @returns the list to which its results are added
   */
  start(command: GoCommand): string[] {
    const results: string[] = [];
    this.#child.stdin.write(`${JSON.stringify({ id: this.#results.push(results) - 1, ...command })}\n`);
    return results;
  }

  /** Starts a command, and waits for its first result. */
  async run(command: GoCommand): Promise<string[]> {
    const results = this.start(command);
    await until(
      () => results.length > 0,
      () => `${JSON.stringify(command)}\n${this.log.slice(-3).join('\n')}`,
    );
    return results;
  }

  /** Makes some linearizable reads, during which the client connects to all its endpoints. */
  async connected(): Promise<void> {
    for (let i = 0; i < 5; i++) await this.run({ op: 'get', key: 'k' });
  }

  close(): void {
    this.#child.kill('SIGKILL');
  }
}
