import type { Json, Method } from '../clients/etcd-proto.js';
import { decodeJson, methodOf } from '../clients/etcd-proto.js';
import type { ByteStream, RawClient } from '../clients/raw-client.js';

/** How a call ended: a response, or the code and text of the refusal. */
export interface Answer {
  readonly code: number;
  readonly text: string;
  readonly body: Json | null;
}

/** Go's protobuf varies its spaces from build to build. */
const spaced = (text: string): string => text.replaceAll('\u00a0', ' ');

/** Makes a call, and returns its answer in the form that is compared. */
export async function answerOf(client: RawClient, rpc: Method, request: Buffer): Promise<Answer> {
  const { code, message, messages } = await client.send(rpc, request);
  const bodies = messages.map((bytes) => decodeJson(rpc.response, bytes));
  const text = spaced(message);
  if (rpc.path.endsWith('/RangeStream')) return { code, text, body: code === 0 ? merged(bodies) : null };
  return { code, text, body: bodies.at(-1) ?? null };
}

/** Merges the chunks of a RangeStream, which each server may cut in its own way. */
function merged(responses: readonly Json[]): Json {
  const chunks = responses.map((response) => response.range_response as Json);
  const { header, more, count } = chunks.at(-1) ?? {};
  return { header, kvs: chunks.flatMap(({ kvs }) => kvs ?? []), more, count };
}

/** A watcher's event, with the other fields of its response. */
export interface SeenEvent {
  readonly event: Json;
  readonly revision: number;
}

/**
 * A watch stream's responses, taken apart: answers to requests in their order, and the events of each watcher. Whether
 * events come in one response or in several is a matter of time, but for this: those of one revision come together.
 */
export class WatchStream {
  /** Created, cancelled and progress responses. */
  readonly answers: Json[] = [];
  /** Events of each watcher since its last creation. */
  readonly events = new Map<string, Json[]>();
  /** Protocol violations of the server. */
  readonly faults: string[] = [];
  end: string | null = null;
  readonly #stream: ByteStream;
  readonly #last = new Map<string, number>();

  constructor(client: RawClient) {
    const { path, response } = methodOf('Watch/Watch');
    this.#stream = client.open(path, (bytes) => this.#take(decodeJson(response, bytes)));
    void this.#stream.ended.then(({ code, message }) => {
      this.end = `${code} ${spaced(message)}`;
    });
  }

  send(request: Buffer): void {
    if (this.end === null) this.#stream.send(request);
  }

  close(): void {
    this.#stream.close();
  }

  #take(response: Json): void {
    const id = String(response.watch_id ?? '0');
    const events = response.events as Json[] | undefined;
    if (events === undefined) {
      if (response.created === true) {
        this.events.set(id, []);
        this.#last.delete(id);
      }
      this.answers.push(response);
      return;
    }
    const seen = this.events.get(id);
    if (seen === undefined) {
      this.faults.push(`events for watcher ${id}, which was not created`);
      return;
    }
    const header = revisionOf(response);
    for (const [i, event] of events.entries()) {
      const revision = Number((event.kv as Json).mod_revision);
      const last = this.#last.get(id) ?? 0;
      if (revision < last) this.faults.push(`watcher ${id}: revision ${revision} after ${last}`);
      if (i === 0 && revision === last) this.faults.push(`watcher ${id}: revision ${revision} in two responses`);
      if (revision > header) this.faults.push(`watcher ${id}: revision ${revision} under a header of ${header}`);
      this.#last.set(id, revision);
      seen.push(event);
    }
  }
}

export function revisionOf(response: Json | null): number {
  return Number((response?.header as Json | undefined)?.revision ?? 0);
}
