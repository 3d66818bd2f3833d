import { once } from 'node:events';
import type { Worker } from 'node:worker_threads';
import { errorFrom } from '../../util/files/system-error.js';
import { startThread } from '../../util/runtime/thread-options.js';
import { threadProgram } from '../thread-program.js';
import type { ReadRequest, ReadResponse } from './reader-worker.js';
import { readContent, readerWorker, stateOfFiles } from './reader-worker.js';

/** Time after which a read counts as hung, ms. */
const HUNG_MS = 500;
/** Time after which a thread without work ends and frees its memory, ms. */
const IDLE_MS = 20_000;

interface Job {
  readonly request: ReadRequest;
  readonly resolve: (response: ReadResponse) => void;
  readonly reject: (err: unknown) => void;
}

/**
 * Reads the operator's files, whose mount may hang, in a thread of its own. Node's thread pool will not do, since LevelDB works there.
 * A hung read keeps its thread. Later reads of the same files wait for it, and all others go on in a new thread.
 */
export class FileReader {
  readonly #program: URL;
  readonly #waiting: Job[] = [];
  readonly #hung = new Set<Job>();
  #current: Job | null = null;
  #idle: { readonly worker: Worker; readonly timer: NodeJS.Timeout } | null = null;

  /** @param read runs in the thread */
  constructor(read = readContent) {
    this.#program = threadProgram(readerWorker, stateOfFiles, read);
  }

  /** Settles only when the files have answered, so a caller must not repeat a pending request. Rejects if the thread fails. */
  read(request: ReadRequest): Promise<ReadResponse> {
    return new Promise((resolve, reject) => {
      this.#waiting.push({ request, resolve, reject });
      this.#startNext();
    });
  }

  #startNext(): void {
    if (this.#current !== null) return;
    const hungPaths = [...this.#hung].flatMap(({ request }) => request.paths);
    const at = this.#waiting.findIndex(({ request }) => !request.paths.some((path) => hungPaths.includes(path)));
    if (at >= 0) void this.#run(this.#waiting.splice(at, 1)[0]!);
  }

  async #run(job: Job): Promise<void> {
    this.#current = job;
    let timer: NodeJS.Timeout | undefined;
    try {
      const worker = this.#takeIdle() ?? (await this.#startThread());
      timer = setTimeout(() => this.#leaveHung(job, worker), HUNG_MS);
      job.resolve(await ask(worker, job.request));
      this.#keepIdle(worker);
    } catch (err) {
      job.reject(err);
    }
    clearTimeout(timer);
    if (!this.#hung.delete(job)) this.#current = null;
    else if (this.#hung.size === 0) process.off('exit', killProcess);
    this.#startNext();
  }

  #leaveHung(job: Job, worker: Worker): void {
    worker.unref();
    if (this.#hung.size === 0) process.on('exit', killProcess);
    this.#hung.add(job);
    this.#current = null;
    this.#startNext();
  }

  async #startThread(): Promise<Worker> {
    const resourceLimits = { maxYoungGenerationSizeMb: 1, stackSizeMb: 1 };
    const worker = startThread(this.#program, { resourceLimits });
    // Wait for a first response, so that a slow start is not taken for a hung read.
    await ask(worker, { paths: [] });
    return worker;
  }

  #keepIdle(worker: Worker): void {
    const endIdle = (): void => void this.#takeIdle()?.terminate();
    endIdle();
    worker.unref();
    this.#idle = { worker, timer: setTimeout(endIdle, IDLE_MS).unref() };
  }

  #takeIdle(): Worker | undefined {
    const idle = this.#idle;
    this.#idle = null;
    clearTimeout(idle?.timer);
    return idle?.worker;
  }
}

async function ask(worker: Worker, request: ReadRequest): Promise<ReadResponse> {
  worker.postMessage(request);
  const [response] = await once(worker, 'message');
  return response;
}

/** Node waits for all its threads when it exits, and only a signal ends a thread that hangs in a system call. */
function killProcess(): void {
  process.kill(process.pid, 'SIGKILL');
}

/** The whole process shares one reader, since a thread takes several megabytes. */
export const fileReader = new FileReader();

/**
 * Resolves once the main thread can read these files without being blocked by a hung mount. That read reports a missing file.
 * @param paths '' is skipped
 * @throws Error for a pipe
 */
export async function prefetch(paths: readonly string[]): Promise<void> {
  const { files } = await fileReader.read({ paths: paths.filter((path) => path !== '') });
  for (const [path, content] of files)
    if ('code' in content && content.code === 'ESPIPE') throw new Error(`${path}: ${content.message}`);
}

/** @throws Error with the code of the failed system call */
export function bytesOf({ files }: ReadResponse, path: string): Buffer {
  const content = files.get(path)!;
  if ('bytes' in content) return Buffer.from(content.bytes);
  throw errorFrom(content, path);
}
