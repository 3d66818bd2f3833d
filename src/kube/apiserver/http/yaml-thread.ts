import type { Worker } from 'node:worker_threads';
import { packageThreadOptions, startThread } from '../../../base/util/runtime/thread-options.js';
import { ApiError, badRequest } from '../../api/api-error.js';
import type { DecodedBody } from '../../api/encoding/accept.js';
import { TextError } from '../../api/encoding/json-text.js';
import { parseWhole } from '../../api/encoding/whole-json.js';

/** Longer YAML is parsed and printed in the thread: 64 KiB take about 0.1 s. */
export const INLINE_YAML_MAX = 16 * 1024;

/** YAML, or indented JSON. */
export type PrintStyle = 'yaml' | 'json';

export interface YamlJob {
  readonly id: number;
  /** YAML to parse or, with a style, JSON to print. */
  readonly text: string;
  readonly style: PrintStyle | undefined;
}

export interface YamlResult {
  readonly id: number;
  readonly text: string;
  readonly yamlError?: string | undefined;
  /** The code is that of an ApiError; a TextError has none. */
  readonly refusal: { readonly message: string; readonly code: number | undefined } | null;
}

interface Waiting {
  resolve(result: YamlResult): void;
  reject(error: Error): void;
}

const waiting = new Map<number, Waiting>();
let worker: Worker | null = null;
let lastId = 0;

/** @throws TextError or ApiError, like parseYamlText */
export async function readYaml(text: string): Promise<DecodedBody> {
  const { refusal, text: json, yamlError } = await run(text, undefined);
  if (refusal?.code === 413) throw new ApiError(413, 'RequestEntityTooLarge', refusal.message);
  if (refusal !== null) throw refusal.code === undefined ? new TextError(refusal.message) : badRequest(refusal.message);
  return { value: parseWhole(json), duplicates: [], yamlError };
}

/** Prints JSON for people. */
export async function print(json: string, style: PrintStyle): Promise<string> {
  return (await run(json, style)).text;
}

function run(text: string, style: PrintStyle | undefined): Promise<YamlResult> {
  const thread = started();
  return new Promise((resolve, reject) => {
    waiting.set(++lastId, { resolve, reject });
    thread.ref();
    thread.postMessage({ id: lastId, text, style } satisfies YamlJob);
  });
}

/** Thread shared by all servers of the process. It keeps the process alive only while a call is pending. */
function started(): Worker {
  if (worker !== null) return worker;
  const thread = startThread(new URL('./yaml-worker.js', import.meta.url), packageThreadOptions());
  thread.unref();
  thread.on('message', (result: YamlResult) => {
    const { resolve } = waiting.get(result.id)!;
    waiting.delete(result.id);
    if (waiting.size === 0) thread.unref();
    resolve(result);
  });
  // Out of memory, for example. The next call starts a new thread.
  thread.on('error', (err: Error) => {
    if (worker === thread) worker = null;
    const failed = [...waiting.values()];
    waiting.clear();
    for (const { reject } of failed) reject(new Error(`the thread that reads and writes YAML ended: ${err.message}`));
  });
  worker = thread;
  return thread;
}
