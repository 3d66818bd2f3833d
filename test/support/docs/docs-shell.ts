import { spawn, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, dirname, join } from 'node:path';
import type { Writable } from 'node:stream';
import { stripVTControlCharacters } from 'node:util';
import { freePorts } from '../network/ports.js';
import { etcdBinary, etcdctlBinary, findProgram, KEEL_PROGRAM, onPath } from '../programs/binaries.js';
import type { Step } from './docs.js';
import { printedAs, printedWholeAs, TUTORIAL } from './docs.js';

/** The README's fault tests are one step, and take more than a minute on a slow machine. */
const STEP_MS = 240_000;

/** The notices of bash on its background jobs, and empty lines. */
const NOT_SHOWN = /^\[\d+\]|^$/;

export interface Terminal {
  readonly columns: number;
  readonly rows: number;
  /** Gets the lines that a step has written to the terminal. */
  read(step: Step, lines: readonly string[]): void;
}

/**
 * Gives a page's commands in their order, in one shell and an empty folder, with free ports for those of the page.
 * @param terminal makes the commands write to a pseudo-terminal instead of pipes, which needs `script` of util-linux
 */
export async function run(steps: readonly Step[], terminal?: Terminal): Promise<void> {
  const dir = mkdtempSync(join(tmpdir(), 'keel-docs-'));
  const shell = new Shell(dir, await portMap(steps), terminal);
  try {
    for (const step of steps) {
      const { block, prints } = step;
      const at = `${block.page}:${block.line}`;
      const { status, output } = await shell.run(block.text);
      if (status !== 0) throw new Error(`${at}: ended with ${status}\n${output}`);
      const lines = output.split('\n');
      terminal?.read(step, lines);
      const shown = lines.filter((line) => !NOT_SHOWN.test(line));
      if (block.page === TUTORIAL && !printedWholeAs(prints, shown))
        throw new Error(`${at}: printed more or less than the page shows:\n${output}`);
      for (const line of prints) {
        if (!lines.some((l) => printedAs(line, l)))
          throw new Error(`${at}: did not print ${JSON.stringify(line)}, but\n${output}`);
      }
    }
  } finally {
    await shell.close();
    // A detached cluster is outside of the shell's process group, and is left if its page fails midway.
    if (existsSync(join(dir, 'cluster.config.json')))
      spawnSync(process.execPath, [KEEL_PROGRAM, 'cluster', 'stop'], { cwd: dir });
    rmSync(dir, { recursive: true, force: true });
  }
}

/** Ports of the page: a free one for each. */
async function portMap(steps: readonly Step[]): Promise<Map<string, string>> {
  const text = steps.map((s) => `${s.block.text}\n${s.prints.join('\n')}`).join('\n');
  const named = [...new Set(text.match(/\b(?:[1-9]?2379|[1-9]?2380|6443|[1-9]?2381)\b/g) ?? [])];
  const ports = await freePorts(named.length + 1);
  return new Map([...named, '2379'].map((name, i) => [name, String(ports[i])]));
}

/** A bash process that is fed block by block. Its children share its process group, and end with it. */
class Shell {
  readonly #child;
  readonly #commands: Writable;
  readonly #ports: Map<string, string>;
  #output = '';
  #ended = false;
  #wake: () => void = () => {};

  constructor(dir: string, ports: Map<string, string>, terminal?: Terminal) {
    this.#ports = ports;
    const bin = join(dir, '.bin');
    mkdirSync(bin);
    const shim = (name: string, text: string) => {
      writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`);
      chmodSync(join(bin, name), 0o755);
    };
    const node = (name: string) => `exec '${process.execPath}' '${join(dirname(KEEL_PROGRAM), `${name}.js`)}'`;
    shim('keel', `${node('keel')} "$@"`);
    shim('keelutl', `${node('keelutl')} "$@"`);
    // The default endpoint is a port of the page too; a flag and the variable together would be refused, as by etcdctl.
    const known = `case "$*" in *"--endpoints"*) ;; *) set -- --endpoints 127.0.0.1:${ports.get('2379')} "$@" ;; esac`;
    shim('keelctl', `${known}\n${node('keelctl')} "$@"`);
    if (etcdctlBinary() !== undefined) shim('etcdctl', `${known}\nexec '${etcdctlBinary()}' "$@"`);
    if (findProgram('kubectl') !== undefined) shim('kubectl', `exec '${findProgram('kubectl')}' "$@"`);
    const previous = findProgram('keel-previous');
    if (previous !== undefined) shim('keel-previous', `exec '${process.execPath}' '${previous}' "$@"`);
    const etcd = etcdBinary();
    const path = [bin, ...(etcd === undefined ? [] : [dirname(etcd)]), process.env.PATH ?? ''].join(delimiter);
    const home = { HOME: dir };
    const env = {
      ...Object.fromEntries(Object.entries(process.env).filter(([k]) => !/^(ETCD|KEEL)/.test(k))),
      PATH: path,
      ...home,
    };
    // Job control, as in a terminal: %2 is the second job.
    const bash = onPath('bash') ?? 'bash';
    const options = { cwd: dir, env, detached: true };
    if (terminal === undefined) {
      this.#child = spawn(bash, ['--norc', '-m'], options);
      this.#commands = this.#child.stdin;
    } else {
      // The terminal would echo the commands, so they come through a pipe. It is not the standard input, which a Node program
      // makes non-blocking: bash would then take an empty pipe for the end of its script.
      const command = `stty cols ${terminal.columns} rows ${terminal.rows}; exec bash --norc -m <(cat <&3) 3<&-`;
      this.#child = spawn('script', ['-qec', command, '/dev/null'], {
        ...options,
        env: { ...env, SHELL: bash },
        stdio: ['pipe', 'pipe', 'pipe', 'pipe'],
      });
      this.#commands = this.#child.stdio[3] as Writable;
    }
    const take = (chunk: Buffer) => {
      this.#output += chunk.toString();
      this.#wake();
    };
    this.#child.stdout.on('data', take);
    this.#child.stderr.on('data', take);
    this.#child.once('close', () => {
      this.#ended = true;
      this.#wake();
    });
  }

  /** @returns the exit status of the first command that failed, else 0; and what was printed, with the page's ports */
  async run(text: string): Promise<{ status: number; output: string }> {
    let own = text;
    for (const [page, port] of this.#ports)
      own = own.replaceAll(new RegExp(`(?<!\\d)${page}(?!\\d)`, 'g'), `@${port}@`);
    own = own.replaceAll(/@(\d+)@/g, '$1');
    this.#output = '';
    const mark = `block-${Math.random().toString(36).slice(2)}`;
    // `set -e` in the shell itself would end it; an ERR trap tells which command failed and the rest is left out.
    this.#commands.write(
      `failed=0; trap 'code=$?; [ $failed = 0 ] && failed=$code' ERR\n${own}\ntrap - ERR; printf '\\n%s %s\\n' ${mark} $failed\n`,
    );
    const end = Date.now() + STEP_MS;
    const done = new RegExp(`\\r?\\n${mark} (\\d+)\\r?\\n`);
    for (;;) {
      const match = done.exec(this.#output);
      if (match !== null)
        return { status: Number(match[1]), output: this.#asOnThePage(this.#output.slice(0, match.index)) };
      if (this.#ended) return { status: -1, output: `the shell ended\n${this.#output}` };
      if (Date.now() > end) return { status: -1, output: `not done within ${STEP_MS} ms\n${this.#output}` };
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
        setTimeout(resolve, 200).unref();
      });
    }
  }

  #asOnThePage(output: string): string {
    // npm draws a spinner in a terminal, and erases it again.
    let text = stripVTControlCharacters(output).replace(/[\u2800-\u28ff]/g, '');
    // A carriage return begins a line again, as a progress bar does.
    text = text.replaceAll('\r\n', '\n').replace(/.*\r/g, '');
    for (const [page, port] of this.#ports) text = text.replaceAll(port, page);
    return text;
  }

  async close(): Promise<void> {
    // Jobs of a shell with job control are groups of their own: they are asked of it before it goes.
    if (!this.#ended) {
      await this.run('kill -9 $(jobs -p) 2>/dev/null; true');
      const gone = new Promise((resolve) => this.#child.once('close', resolve));
      // A job's child may outlive the shell and keep this pipe open.
      this.#commands.end('exit\n', () => this.#commands.destroy());
      const timer = setTimeout(() => process.kill(-this.#child.pid!, 'SIGKILL'), 2000);
      await gone;
      clearTimeout(timer);
    }
  }
}
