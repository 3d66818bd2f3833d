import { isDeepStrictEqual } from 'node:util';
import type { Member } from '../../store/server/index.js';
import { writesKeys } from '../history/subjects.js';
import type { ClientCall } from './report.js';
import { decodeRequest } from './wire-words.js';

interface Applied {
  readonly request: unknown;
  readonly atMs: number;
  readonly revision: number;
  readonly hasChanged: boolean;
}

/** Finds out from the members what became of the writes whose outcome their clients never learned. */
export class AppliedWrites {
  readonly #nowMs: () => number;
  readonly #sent = new Map<ClientCall, unknown>();
  /** In the order in which the first member has applied them. */
  readonly #applied: Applied[] = [];

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  noteSent(call: ClientCall, path: string, request: Buffer): void {
    if (writesKeys(call)) this.#sent.set(call, decodeRequest(path, request));
  }

  observe(member: Member): void {
    const { mvcc } = member.inside;
    for (const method of ['applyPut', 'beginDeleteRange', 'beginTxn'] as const) {
      const apply = mvcc[method].bind(mvcc) as (...args: unknown[]) => unknown;
      const observed = (request: unknown, ...rest: unknown[]): unknown => {
        const before = member.revision;
        const result = apply(request, ...rest);
        // A write that needs several turns has no result yet.
        const revision = result === null ? before + 1 : member.revision;
        this.#noteApplied({ request, atMs: this.#nowMs(), revision, hasChanged: revision > before });
        return result;
      };
      Object.assign(mvcc, { [method]: observed });
    }
  }

  /** Sets the `effect` of each write whose outcome is unknown. An entry does not name its client, so equal requests are told apart by time. */
  resolve(): void {
    const open = new Set(this.#sent.keys());
    for (const call of open) if (call.outcome === 'unknown') call.effect = 'it was not applied';
    for (const { request, atMs, revision, hasChanged } of this.#applied) {
      const equal = [...open].filter(
        (call) => call.startMs <= atMs && isDeepStrictEqual(this.#sent.get(call), request),
      );
      const answered = equal.find((call) => call.revision === revision && call.endMs! >= atMs);
      const call = answered ?? equal.findLast(({ outcome }) => outcome === 'unknown');
      if (call === undefined) continue;
      open.delete(call);
      if (call !== answered)
        call.effect = hasChanged
          ? `it was applied at revision ${revision}`
          : 'it reached the store, and changed nothing';
    }
  }

  #noteApplied(write: Applied): void {
    if (this.#sent.size === 0) return;
    const isSame = ({ request, revision, hasChanged }: Applied) =>
      revision === write.revision && hasChanged === write.hasChanged && isDeepStrictEqual(request, write.request);
    if (!this.#applied.some(isSame)) this.#applied.push(write);
  }
}
