import { spawn } from 'node:child_process';
import { quote } from '../../../base/go/quote.js';
import { causeOf } from '../../../base/util/files/system-error.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';

/** A user's command under `lock` or `watch`. */
export interface Child {
  /** Undefined if it could not be started. */
  readonly pid: number | undefined;
  /** Resolves when its own process has ended: with null after a success, and otherwise with Go's text. */
  readonly ended: Promise<Fail | null>;
}

const SIGNALS: Readonly<Record<string, string>> = {
  SIGKILL: 'killed',
  SIGTERM: 'terminated',
  SIGINT: 'interrupt',
  SIGHUP: 'hangup',
  SIGQUIT: 'quit',
  SIGABRT: 'aborted',
  SIGSEGV: 'segmentation fault',
  SIGPIPE: 'broken pipe',
};

/** As under etcdctl, the command gets keelctl's own output, error output, terminal and process group, and no input. */
export function startChild(command: readonly string[], env: NodeJS.ProcessEnv): Child {
  const [program, ...args] = command as [string, ...string[]];
  let pid: number | undefined;
  // Node throws some errors of a start, such as E2BIG, and emits others.
  const ended = new Promise<Fail | null>((resolve, reject) => {
    const child = spawn(program, args, { stdio: ['ignore', 'inherit', 'inherit'], env });
    pid = child.pid;
    child.once('error', reject).once('exit', (code, signal) => {
      if (signal !== null) resolve(new Fail(255, `signal: ${SIGNALS[signal] ?? signal}`));
      else resolve(code === 0 ? null : new Fail(code ?? Exit.ERROR, `exit status ${code}`));
    });
  }).catch((err: NodeJS.ErrnoException) => new Fail(Exit.ERROR, startText(program, err)));
  return { pid, ended };
}

function startText(program: string, err: NodeJS.ErrnoException): string {
  const isMissing = !program.includes('/') && (err.code === 'ENOENT' || err.code === 'EACCES');
  if (isMissing) return `exec: ${quote(program)}: executable file not found in $PATH`;
  return `fork/exec ${program}: ${causeOf(err)}`;
}
