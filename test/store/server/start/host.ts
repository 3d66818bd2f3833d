/** One simulated machine for the parts of a start, with peers whose responses a test sets. */

import { hex } from '../../../../src/base/util/bytes/hex.js';
import type { Env } from '../../../../src/base/util/interfaces/env.js';
import type { LogFields, LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import { Rng } from '../../../../src/base/util/rng.js';
import type { Task } from '../../../../src/base/util/time/task.js';
import { runTask } from '../../../../src/base/util/time/task.js';
import type { Entry, HardState, Metadata } from '../../../../src/base/wire/index.js';
import type { CrashMode, SimDisk } from '../../../../src/sim/env/disk/disk.js';
import { Engine } from '../../../../src/sim/env/engine.js';
import { SimNet } from '../../../../src/sim/env/net/net.js';
import { SimNode } from '../../../../src/sim/env/node.js';
import { WaitingPort } from '../../../../src/store/peer/index.js';
import { writeFile } from '../../../../src/store/server/data-dir/markers.js';
import { confStateJson } from '../../../../src/store/server/state/conf-changes.js';
import type { MemberRecord } from '../../../../src/store/server/state/member-record.js';
import type { StoredBackend } from '../../../../src/store/storage/backend/index.js';
import { Bucket, OFFLINE_RULES, openBackend } from '../../../../src/store/storage/backend/index.js';
import type { WalPoint } from '../../../../src/store/storage/wal/index.js';
import { Wal } from '../../../../src/store/storage/wal/index.js';
import { flagsOf, OWN } from './members.js';

export const [STORE_DIR, LOG_DIR, MARK] = ['/d/member/keel', '/d/member/wal', '/d/member/wal.synced'] as const;
export const FIRST_SEGMENT = '0000000000000000-0000000000000000.wal';

export interface FakePeer {
  /** Replies by the kind of request. A request of another kind gets no reply. */
  readonly replies: Record<string, unknown>;
  readonly asked: { readonly ms: number; readonly kind: string; readonly body: unknown }[];
}

/** Messages take no time, so that a test can name the millisecond in which something happens. */
export class Host {
  readonly engine = new Engine();
  readonly net = new SimNet(this.engine, new Rng(1), { minDelayUs: 0, maxDelayUs: 0, slowOneIn: 0 });
  readonly lines: LogLine[] = [];
  readonly node = this.#machine('a', this.lines);
  readonly disk: SimDisk = this.node.disk;
  env: Env = this.node.startTool();

  get ms(): number {
    return Math.floor(this.engine.now / 1000);
  }

  pass(ms: number, stop = (): boolean => false): void {
    // An event marks the end, since the engine steps beyond its time limit when the next event is a cancelled one.
    let isOver = false;
    const end = this.engine.schedule(ms * 1000, () => (isOver = true));
    this.engine.run(Number.POSITIVE_INFINITY, () => isOver || stop());
    this.engine.cancel(end);
    if (this.node.failure !== null) throw this.node.failure;
  }

  /** Lets time pass until the callback comes, and throws its error. */
  wait<T = void>(call: (cb: (err: Error | null, value?: T | null) => void) => void): T {
    const outcomes: [Error | null, T][] = [];
    call((err, value) => outcomes.push([err, value as T]));
    if (outcomes.length === 0) this.pass(60_000, () => outcomes.length > 0);
    const [err, value] = outcomes[0] ?? [new Error('no callback')];
    if (err !== null) throw err;
    return value as T;
  }

  run<T>(task: Task<T>): T {
    return this.wait<T>((cb) => runTask(task, cb));
  }

  /** Begins a new process. By default the power is cut first, and all that was not synced is lost. */
  restart(mode: CrashMode = 'none'): void {
    this.node.crash(mode);
    this.env = this.node.startTool();
    this.lines.length = 0;
  }

  /** Returns the fields of the log lines that begin with these words. */
  logged(words: string): LogFields[] {
    return this.lines.filter(({ msg }) => msg.startsWith(words)).map(({ fields: { member, ...fields } }) => fields);
  }

  read(path: string): string | null {
    return this.disk.size(path) < 0 ? null : this.disk.read(path, 0, this.disk.size(path)).toString();
  }

  /** Writes a file and its folders durably. */
  write(path: string, content: string | Buffer = ''): void {
    const names = path.split('/').slice(0, -1);
    this.disk.mkdirp(names.join('/'));
    writeFile(this.disk, path, content);
    for (let depth = 1; depth < names.length; depth++) this.disk.fsyncDir(names.slice(0, depth).join('/'));
  }

  /** Calls `fn` before each later call that changes or syncs a folder, with a text such as `rename /from /to`. */
  onFolderCall(fn: (call: string) => void): void {
    for (const name of ['mkdirp', 'rename', 'removeTree', 'fsyncDir'] as const) {
      const plain = this.disk[name].bind(this.disk) as (...paths: string[]) => void;
      this.disk[name] = (...paths: string[]): void => {
        fn([name, ...paths].join(' '));
        plain(...paths);
      };
    }
  }

  /** Starts a peer at `<name>:2380`. A reply that is an Error with a code is sent as a refusal. */
  peer(name: string, replies: FakePeer['replies'] = {}): FakePeer {
    const asked: FakePeer['asked'] = [];
    const port = new WaitingPort(this.#machine(name, []).startTool(), {
      onRequest: (kind, body, reply) => {
        asked.push({ ms: this.ms, kind, body });
        const answer = replies[kind];
        if (answer instanceof Error) reply({ code: '', ...answer, message: answer.message }, null);
        else if (answer !== undefined) reply(null, answer);
      },
      onDialed: () => {},
    });
    this.wait((cb) => port.listen([`${name}:2380`], cb));
    return { replies, asked };
  }

  openStore(dir: string = STORE_DIR): StoredBackend {
    return this.wait<StoredBackend>((cb) => openBackend(this.env, dir, OFFLINE_RULES, cb));
  }

  /** Makes the store of member a. @param more puts further rows */
  writeStore(applied: WalPoint, members: readonly MemberRecord[], more?: (backend: StoredBackend) => void): void {
    const backend = this.openStore();
    backend.adopt({ memberId: OWN.nodeId, clusterId: OWN.clusterId });
    for (const one of members) backend.put(Bucket.members, Buffer.from(hex(one.id)), Buffer.from(one.json()));
    const ids = (isLearner: boolean) => members.filter((one) => one.isLearner === isLearner).map(({ id }) => id);
    backend.setConfState(Buffer.from(confStateJson({ voters: ids(false), learners: ids(true) })));
    more?.(backend);
    backend.setApplied(applied.index, applied.term);
    this.wait((cb) => backend.close(cb));
  }

  /** Makes a log. If its first entry is not entry 1, a snapshot record comes before it. */
  writeLog(hardState: HardState | null, entries: readonly Entry[], owner: Metadata = OWN): void {
    const wal = Wal.create(this.disk, LOG_DIR, owner, { markFile: MARK, segmentBytes: 4096 });
    const { index = 1, term = 0 } = entries[0] ?? {};
    if (index > 1) this.wait((cb) => wal.saveSnapshot({ index: index - 1, term, confState: null }, cb));
    this.wait((cb) => wal.save(hardState, entries, { sync: true }, cb));
    this.wait((cb) => wal.close(cb));
  }

  #machine(name: string, lines: LogLine[]): SimNode {
    return new SimNode(this.engine, this.net, new Rng(1), { config: flagsOf({ name }), logger: memoryLogger(lines) });
  }
}

export function errorWith(code: string, message = code): Error {
  return Object.assign(new Error(message), { code });
}

export function thrownBy(fn: () => unknown): Error {
  try {
    fn();
  } catch (err) {
    return err as Error;
  }
  throw new Error('nothing was thrown');
}
