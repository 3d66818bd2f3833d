import { dirname } from 'node:path';
import type { Call, ChangeKind } from './traced-disks.js';

/** A change that a power cut could still undo. A sync of the file saves a `write`, and a sync of the directory saves the others. */
export interface Change {
  readonly kind: ChangeKind;
  /** It follows later renames. */
  path: string;
  /** A new file or directory counts for the thread that first puts something into it, and for none while it is empty. */
  thread: number | null;
  /** Where a renamed file was before. */
  readonly from?: string;
}

/** Whether `path` is `tree` or lies below it. */
export const isWithin = (path: string, tree: string): boolean => path === tree || path.startsWith(`${tree}/`);

/** Follows a trace, and knows which changes are not durable yet. It assumes only what POSIX promises of a sync. */
export class Unsynced {
  changes: Change[] = [];
  /** For each thread, the changes that its running sync covers. Those that were made after its beginning are not among them. */
  readonly #covered = new Map<number, Set<Change>>();
  /** Linux drops the data of a failed sync, so no later sync saves these writes. */
  readonly #lost = new Set<Change>();

  follow({ kind, thread, path, to }: Call): void {
    switch (kind) {
      case 'create':
      case 'mkdir':
        this.changes.push({ kind, path, thread: null });
        break;
      case 'write':
      case 'truncate':
        this.#use(thread, path);
        this.changes.push({ kind: 'write', path, thread });
        break;
      case 'delete':
        this.forget((change) => isWithin(change.path, path));
        this.changes.push({ kind, path, thread });
        break;
      case 'rename':
        this.#rename(thread, path, to);
        break;
      case 'sync':
        this.#covered.set(thread, new Set(this.changes.filter((change) => savedBy(change) === path)));
        break;
      case 'synced':
        this.forget((change) => this.#covered.get(thread)!.has(change) && !this.#lost.has(change));
        break;
      case 'failed':
        for (const change of this.#covered.get(thread)!) if (change.kind === 'write') this.#lost.add(change);
        break;
    }
  }

  forget(isGone: (change: Change) => boolean): void {
    this.changes = this.changes.filter((change) => !isGone(change));
  }

  #rename(thread: number, from: string, to: string): void {
    this.forget(({ kind, path }) => isWithin(path, to) || (path === from && kind !== 'write'));
    for (const change of this.changes)
      if (isWithin(change.path, from)) change.path = to + change.path.slice(from.length);
    this.#use(thread, to);
    this.changes.push({ kind: 'rename', path: to, thread, from });
  }

  #use(thread: number, path: string): void {
    for (const change of this.changes) if (isWithin(path, change.path)) change.thread ??= thread;
  }
}

function savedBy({ kind, path }: Change): string {
  return kind === 'write' ? path : dirname(path);
}
