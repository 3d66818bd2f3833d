import type { IoCallback } from '../../base/util/interfaces/env.js';
import type { ObjectStore } from '../../base/util/interfaces/object-store.js';
import type { ByteSource, Packer } from '../../base/util/interfaces/packer.js';
import type { Rng } from '../../base/util/rng.js';
import type { Engine } from './engine.js';

/**
 * What a destination does with calls.
 * - `fails`: refuses them.
 * - `full`: refuses writes.
 * - `hangs`: answers after the caller's time limit with an error, and may carry the call out even later.
 * - `loses-answers`: carries them out, and answers with an error.
 * - `slow`: takes seconds.
 */
export type Trouble = 'fails' | 'full' | 'hangs' | 'loses-answers' | 'slow';
export const TROUBLES: readonly Trouble[] = ['fails', 'full', 'hangs', 'loses-answers', 'slow'];

/** A permission of the destination. `overwrite` is that to write a name that is taken. */
export type Verb = 'read' | 'list' | 'write' | 'overwrite' | 'delete';

/** Time limit of a call. The real ones are longer than a run. */
export const OBJECTS_LIMIT_MS = 6000;

/** Unix time at the start of a run, by a clock that is right. */
export const WALL_START = 1_700_000_000_000;

/** The process that has opened the destination. */
export interface Caller {
  readonly machine: string;
  isAlive(): boolean;
}

/** Leaves bytes as they are, since the real packer's output depends on the version of Node. Only a file's name shows its encryption. */
export function simPacker(schedule: (delayUs: number, fn: () => void) => void): Packer {
  const pass = (source: ByteSource): ByteSource => {
    return (done) => schedule(50, () => source((err, bytes) => done(err, bytes && Buffer.from(bytes))));
  };
  return { pack: pass, unpack: pass };
}

/** The destination of backups that all machines share. A call takes effect even if its process has died meanwhile. */
export class SimObjects {
  readonly objects: Map<string, Buffer> = new Map();
  /** Time of each object's last write, by the destination's clock. */
  readonly #modifiedAt = new Map<string, number>();
  /** Error of the destination's clock in ms. May jump. */
  wallOffsetMs = 0;
  /** Trouble of each machine's calls, or under `*` of all. It hits `percent` of them. */
  readonly troubles = new Map<string, { readonly kind: Trouble; readonly percent: number }>();
  /** What each machine, or under `*` each without an entry, is not allowed to do. */
  readonly denials = new Map<string, readonly Verb[]>();
  /** Whether an object may not be deleted yet. */
  isLocked: (name: string) => boolean = () => false;
  readonly calls = { put: 0, upload: 0, read: 0, list: 0, delete: 0 };
  /** Called when an object has been stored or deleted. */
  onChange: ((name: string, caller: Caller) => void) | null = null;
  /** Called when a name that is taken is written again, even if that is denied. */
  onOverwrite: ((name: string, bytes: Buffer, caller: Caller) => void) | null = null;
  /** Called when a process has got bytes of an object. */
  onRead: ((name: string, caller: Caller) => void) | null = null;
  readonly #engine: Engine;
  readonly #rng: Rng;

  constructor(engine: Engine, rng: Rng) {
    this.#engine = engine;
    this.#rng = rng;
  }

  /** @param schedule runs a function in the calling process after some µs */
  open(caller: Caller, schedule: (delayUs: number, fn: () => void) => void): ObjectStore {
    let isClosed = false;
    const denial = (verb: Verb): Error | null => {
      const denied = this.denials.get(caller.machine) ?? this.denials.get('*') ?? [];
      if (!denied.includes(verb)) return null;
      return Object.assign(new Error(`simulated destination denies to ${verb}`), { code: 'ERR_S3_DENIED' });
    };
    const call = <T>(
      verb: Verb,
      effect: () => T | Error,
      none: T,
      done: (err: Error | null, value: T) => void,
    ): void => {
      const trouble = this.troubles.get(caller.machine) ?? this.troubles.get('*');
      const kind = trouble !== undefined && this.#rng.chance(trouble.percent, 100) ? trouble.kind : null;
      const delayUs = kind === 'slow' ? this.#rng.between(200_000, 4_000_000) : this.#rng.between(200, 20_000);
      const answer = (afterUs: number, err: Error | null, value: T): void =>
        schedule(afterUs, () => isClosed || done(err, value));
      const failure = new Error(`simulated destination ${kind}`);
      const hasNoRoom = kind === 'full' && verb === 'write';
      if (kind === 'fails' || hasNoRoom) return answer(delayUs, failure, none);
      if (kind === 'hangs') answer(OBJECTS_LIMIT_MS * 1000, failure, none);
      if (kind === 'hangs' && this.#rng.chance(1, 2)) return;
      this.#engine.schedule(kind === 'hangs' ? this.#rng.between(1, 2 * OBJECTS_LIMIT_MS) * 1000 : delayUs, () => {
        const value = denial(verb) ?? effect();
        const err = value instanceof Error ? value : kind === 'loses-answers' ? failure : null;
        if (kind !== 'hangs') answer(this.#rng.between(200, 20_000), err, err === null ? (value as T) : none);
      });
    };
    const change = (name: string, bytes: Buffer | null, done: IoCallback): void => {
      const effect = (): Error | null => {
        if (bytes !== null && this.objects.has(name)) {
          this.onOverwrite?.(name, bytes, caller);
          const refusal = denial('overwrite');
          if (refusal !== null) return refusal;
        }
        if (bytes === null && this.isLocked(name)) return new Error(`${name} is locked`);
        if (bytes === null) this.objects.delete(name);
        else this.objects.set(name, bytes);
        // As in S3, times are whole seconds.
        this.#modifiedAt.set(name, WALL_START + this.wallOffsetMs + 1000 * Math.floor(this.#engine.now / 1e6));
        this.onChange?.(name, caller);
        return null;
      };
      call(bytes === null ? 'delete' : 'write', effect, null, (err) => done(err));
    };
    return {
      put: (name, bytes, done) => {
        this.calls.put++;
        change(name, Buffer.from(bytes), done);
      },
      upload: (name) => {
        const parts: Buffer[] = [];
        this.calls.upload++;
        return {
          write: (bytes, done) => {
            parts.push(Buffer.from(bytes));
            call(
              'write',
              () => null,
              null,
              (err) => done(err),
            );
          },
          finish: (done) => change(name, Buffer.concat(parts), done),
          abort: () => {},
        };
      },
      read: (name, offset, length, done) => {
        this.calls.read++;
        const missing = Object.assign(new Error(`no object ${name}`), { code: 'ENOENT' });
        const effect = () => this.objects.get(name)?.subarray(offset, offset + length) ?? missing;
        call<Buffer>('read', effect, Buffer.alloc(0), (err, bytes) => {
          if (err === null) this.onRead?.(name, caller);
          done(err, Buffer.from(bytes));
        });
      },
      list: (prefix, done, page) => {
        this.calls.list++;
        const effect = () =>
          [...this.objects.keys()]
            .filter((name) => name.startsWith(prefix) && name > (page?.after ?? ''))
            .sort()
            .slice(0, page?.limit)
            .map((name) => ({
              name,
              size: (this.objects.get(name) as Buffer).length,
              modifiedAt: this.#modifiedAt.get(name) ?? 0,
            }));
        call('list', effect, [], done);
      },
      delete: (name, done) => {
        this.calls.delete++;
        change(name, null, done);
      },
      close: () => {
        isClosed = true;
      },
    };
  }
}
