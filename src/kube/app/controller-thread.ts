/** Runs the controllers in a thread of their own, so that their work on large objects delays no request. */
import type { Duplex } from 'node:stream';
import type { MessagePort } from 'node:worker_threads';
import { isMainThread, MessageChannel, parentPort, workerData } from 'node:worker_threads';
import type { Logger } from '../../base/util/interfaces/log.js';
import { startThread } from '../../base/util/runtime/thread-options.js';
import type { ControllerSettings } from './controllers.js';
import { ownControllers, startControllers } from './controllers.js';
import type { LeaseTiming } from './options.js';
import { PortSocket } from './port-socket.js';

/** Task of the thread: data alone. */
export interface ControllerJob {
  /** URL of the server, for the clients' Host header. */
  readonly server: string;
  /** As in `--controllers`. */
  readonly selection: readonly string[];
  readonly settings: ControllerSettings;
  readonly leaderElection: LeaseTiming | undefined;
}

type Level = 'info' | 'warn' | 'error';

/** Sent by the thread. */
type ThreadMessage =
  | { readonly connection: MessagePort }
  | { readonly level: Level; readonly text: string; readonly fields: Record<string, unknown> | undefined };

const STOP = 'stop';

export interface ControllerThreadOptions {
  /** File that calls `runControllerThread`. */
  readonly program: URL;
  readonly job: ControllerJob;
  /** Serves a connection of the thread. */
  readonly serve: (connection: Duplex) => void;
  readonly log: Logger;
}

/** An error that nobody catches there is thrown here, and ends the process as one of this thread does. */
export function startControllerThread({ program, job, serve, log }: ControllerThreadOptions): {
  stop(): Promise<void>;
} {
  const thread = startThread(program, { workerData: job, env: process.env });
  let stopping: Promise<void> | undefined;
  thread.on('message', (told: ThreadMessage) => {
    if ('connection' in told) serve(new PortSocket(told.connection));
    else log[told.level](told.text, told.fields);
  });
  // An error that is thrown in this listener can come later than that of the exit, which would hide the cause.
  let failure: Error | undefined;
  thread.on('error', (error) => (failure ??= error));
  thread.on('exit', (code) => {
    if (failure !== undefined) throw failure;
    if (stopping === undefined) throw new Error(`the thread of the controllers ended with ${code}`);
  });
  return {
    stop() {
      stopping ??= new Promise((resolve) => {
        thread.once('exit', () => resolve());
        thread.postMessage(STOP);
      });
      return stopping;
    },
  };
}

/** Runs the thread's side. */
export function runControllerThread(): void {
  const parent = parentPort;
  if (isMainThread || parent === null) throw new Error('this file is the program of a thread of keel kube');
  const { server, selection, settings, leaderElection } = workerData as ControllerJob;
  const tell = (told: ThreadMessage, move: MessagePort[] = []): void => parent.postMessage(told, move);
  const at = (level: Level) => (text: string, fields?: Record<string, unknown>) => tell({ level, text, fields });
  const connect = (): Duplex => {
    const { port1, port2 } = new MessageChannel();
    tell({ connection: port2 }, [port2]);
    return new PortSocket(port1);
  };
  const controllers = startControllers({
    client: { server, connect },
    ...ownControllers(selection, settings),
    log: { info: at('info'), warn: at('warn'), error: at('error') },
    ...leaderElection,
  });
  parent.once('message', () => void controllers.stop().then(() => process.exit()));
}
