/** Connects a process in a container to the client's streams, until either ends. */
import type { Duplex, Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { setTimeout } from 'node:timers/promises';
import type { AgentCommand, AgentSession } from '../node-agents.js';
import type { StreamClient, StreamName } from './client-streams.js';

/** `resize` receives `{"Width":80,"Height":24}`, repeatedly; `error` is sent the outcome. */
type Streams = ReadonlyMap<StreamName, Duplex>;

export interface ProcessRun {
  readonly command: AgentCommand;
  start(command: AgentCommand): Promise<AgentSession>;
  /** Aborted when the node shuts down. */
  readonly closing: AbortSignal;
}

/** Resolves when the outcome has been sent, or when the client has left, which ends its command. Never rejects. */
export async function runProcess(
  { streams, takesStatus }: Pick<StreamClient, 'streams' | 'takesStatus'>,
  { command, start, closing }: ProcessRun,
): Promise<void> {
  const status = streams.get('error') as Duplex;
  let session: AgentSession | undefined;
  const stopped = new Promise<never>((_, reject) => {
    const stop = (): void => reject(new Error('the node is shutting down'));
    closing.addEventListener('abort', stop, { once: true });
    status.once('close', () => {
      closing.removeEventListener('abort', stop);
      reject(new Error('the client has gone'));
    });
    if (closing.aborted) stop();
  });
  const work = (async () => {
    session = await start(command);
    if (status.destroyed || closing.aborted) session.close();
    return await join(streams, session);
  })();
  let outcome: Outcome;
  try {
    const code = await Promise.race([work, stopped]);
    // An attached client only learns that the container ended. The exit code is in the pod's status.
    outcome = command.command.length === 0 || code === 0 ? SUCCESS : exitedWith(code);
  } catch (err) {
    work.catch(() => {});
    outcome = failure('InternalError', (err as Error).message, {});
  }
  session?.close();
  if (status.destroyed) return;
  streams.get('stdout')?.end();
  streams.get('stderr')?.end();
  const text = takesStatus ? JSON.stringify(outcome) : (outcome.message ?? '');
  await new Promise<void>((resolve) => void status.once('close', resolve).end(text, resolve));
}

/** @returns the exit status, after all output */
async function join(streams: Streams, session: AgentSession): Promise<number> {
  const stdin = streams.get('stdin');
  // A process may exit without reading all its input.
  if (stdin !== undefined && session.stdin !== null) pipeline(stdin, session.stdin).catch(() => {});
  streams.get('resize')?.on(
    'data',
    sizes((columns, rows) => session.resize(columns, rows)),
  );
  const outputs = Promise.all([
    pump(session.stdout, streams.get('stdout')),
    pump(session.stderr, streams.get('stderr')),
  ]);
  const code = await session.exited;
  const isBusy = (): boolean =>
    [session.stdout, session.stderr].some((one) => one !== null && one.readableLength > 0) ||
    [streams.get('stdout'), streams.get('stderr')].some((one) => one !== undefined && one.writableLength > 0);
  await lastWords(outputs, isBusy);
  return code;
}

const QUIET_MS = 50;
const QUIET_LOOKS = 3;

/** Waits until the outputs end or are idle: background processes of the command may keep them open for ever. */
async function lastWords(outputs: Promise<unknown>, isBusy: () => boolean): Promise<void> {
  const ended = outputs.then(() => true);
  for (let quiet = 0; quiet < QUIET_LOOKS; quiet = isBusy() ? 0 : quiet + 1) {
    if (await Promise.race([ended, setTimeout(QUIET_MS, false)])) return;
  }
}

async function pump(from: Readable | null, to: Duplex | undefined): Promise<void> {
  // Read unrequested output too, or the process would block.
  if (to === undefined) from?.resume();
  else if (from !== null) await pipeline(from, to).catch(() => {});
}

/** Maximum text of a size. Longer input is discarded. */
const SIZE_CHARS_MAX = 1024;

/** Parses a stream of terminal sizes. Case is ignored in field names, as in Go. */
export function sizes(onSize: (columns: number, rows: number) => void): (bytes: Buffer) => void {
  let text = '';
  return (bytes) => {
    text += bytes.toString('latin1');
    for (let end = text.indexOf('}'); end >= 0; end = text.indexOf('}')) {
      const one = text.slice(0, end);
      const columns = Number(/"width"\s*:\s*(\d{1,5})\b/i.exec(one)?.[1] ?? 0);
      const rows = Number(/"height"\s*:\s*(\d{1,5})\b/i.exec(one)?.[1] ?? 0);
      if (columns > 0 && rows > 0 && columns < 65536 && rows < 65536) onSize(columns, rows);
      text = text.slice(end + 1);
    }
    if (text.length > SIZE_CHARS_MAX) text = '';
  };
}

/** A Status. */
interface Outcome {
  readonly metadata: object;
  readonly status: 'Success' | 'Failure';
  readonly message?: string;
  readonly reason?: string;
  readonly details?: object;
}

const SUCCESS: Outcome = { metadata: {}, status: 'Success' };

function exitedWith(code: number): Outcome {
  const details = { causes: [{ reason: 'ExitCode', message: String(code) }] };
  return failure('NonZeroExitCode', `command terminated with non-zero exit code: exit status ${code}`, details);
}

function failure(reason: string, message: string, details: object): Outcome {
  return { metadata: {}, status: 'Failure', message, reason, details };
}
