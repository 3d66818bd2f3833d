/** Commands in simulated containers. A few are understood; others answer that nothing really runs. */
import { PassThrough } from 'node:stream';
import type { AgentCommand, AgentSession } from '../../apiserver/http/index.js';
import type { KubeClock } from '../../kit/index.js';
import type { LogBuffer } from './log-book.js';
import { playSteps, stepsOf } from './sim-command.js';

/** Exit code of a shell for an unknown command. */
const NOT_FOUND = 127;
const KILLED = 137;

export function runSimulated(clock: KubeClock, { command, stdin, tty }: AgentCommand): AgentSession {
  const steps = stepsOf(command);
  const streams = streamsOf(stdin, tty);
  const ended = new AbortController();
  const write = (text: string): void => void streams.stdout.write(`${text}${tty ? '\r\n' : '\n'}`);
  const exited = new Promise<number>((resolve) => {
    const exit = (status: number): void => {
      resolve(status);
      ended.abort();
      streams.end();
    };
    ended.signal.addEventListener('abort', () => exit(KILLED), { once: true });
    const after = (ms: number, act: () => void) => clock.setTimeout(() => ended.signal.aborted || act(), ms);
    if (steps !== null) return playSteps(steps, { say: write, after, exit });
    const text = `${command[0]}: nothing is run on a simulated node but sleep, echo, true, false and exit`;
    (streams.stderr ?? streams.stdout).write(`${text}${tty ? '\r\n' : '\n'}`);
    exit(NOT_FOUND);
  });
  return { ...streams, resize: () => {}, exited, close: () => ended.abort() };
}

/** Attaches to the container's output from now on. @param exitStatus of the container */
export function attachSimulated(
  book: LogBuffer,
  exitStatus: Promise<number>,
  { stdin, tty }: AgentCommand,
): AgentSession {
  const streams = streamsOf(stdin, tty);
  const closing = new AbortController();
  const write = ({ text }: { text: string }): void => void streams.stdout.write(`${text}${tty ? '\r\n' : '\n'}`);
  const read = book.read({ follow: true, tailLines: 0 }, write, closing.signal);
  const exited = read.then(() => {
    streams.end();
    return closing.signal.aborted ? 0 : exitStatus;
  });
  return { ...streams, resize: () => {}, exited, close: () => closing.abort() };
}

function streamsOf(withInput: boolean, tty: boolean) {
  const stdin = withInput ? new PassThrough().resume() : null;
  const stdout = new PassThrough();
  const stderr = tty ? null : new PassThrough();
  const end = (): void => {
    stdin?.destroy();
    stdout.end();
    stderr?.end();
  };
  return { stdin, stdout, stderr, end };
}
