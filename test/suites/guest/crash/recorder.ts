/** Runs members in the guest, and marks in the log of the disk's writes what their client has been told. */

import { mkdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { Rng } from '../../../../src/base/util/rng.js';
import type { StoreKind } from '../../../support/programs/binaries.js';
import { Cluster } from '../../../support/servers/cluster.js';
import type { MemberProcess } from '../../../support/servers/member-process.js';
import { sleep } from '../../../support/servers/member-process.js';
import { runProgram } from '../host.js';
import type { Ledger } from '../ledger.js';
import { lastRevision, newLedger, writeSomething } from '../ledger.js';
import type { Name } from './cluster-options.js';
import { clientPort, clusterOptions } from './cluster-options.js';

export interface Recording {
  readonly scenario: string;
  readonly seed: number;
  /** Gets the logs and the client's records. */
  readonly dir: string;
  readonly withoutWalSync: boolean;
}

/** What the client knows at the end of a recording. */
export interface Records {
  readonly ledger: Ledger;
  /** The ledger's revision when the power cuts begin. A store has all changes up to it, or none. */
  revisionAtBegin: number;
}

export const RECORDED_DIR = '/mnt/data';
const READY_MS = 300_000;
const QUIET_MS = 1500;
const NO_WAL_SYNC = new URL('./no-wal-sync.js', import.meta.url).href;

export class Recorder implements Records {
  readonly ledger = newLedger();
  revisionAtBegin = 1;
  readonly otherDisk = '/var/lib/unrecorded';
  readonly #recording: Recording;
  readonly #hasPeers: boolean | undefined;
  readonly #rng: Rng;
  readonly #members: MemberProcess[] = [];

  constructor(recording: Recording, { hasPeers }: { readonly hasPeers?: boolean }) {
    this.#recording = recording;
    this.#hasPeers = hasPeers;
    this.#rng = new Rng(recording.seed).split(recording.scenario);
    mkdirSync(this.otherDisk);
  }

  /** Lays out the cluster of this member. Its ports and folders are the same each time. */
  clusterOf(name: Name): Promise<Cluster> {
    const { dir, withoutWalSync } = this.#recording;
    const dataDirOf = (member: string) => (member === 'recorded' ? RECORDED_DIR : join(this.otherDisk, member));
    return Cluster.create({
      ...clusterOptions(name, this.#hasPeers, dataDirOf),
      dir,
      nodeArgs: withoutWalSync ? ['--import', NO_WAL_SYNC] : [],
      readyTimeoutMs: READY_MS,
    });
  }

  async start(name: Name, kind: StoreKind = 'keel'): Promise<MemberProcess> {
    const member = await (await this.clusterOf(name)).startAs(name, kind);
    this.#members.push(member);
    return member;
  }

  /** @param isEmpty whether the ledger's changes are yet to be put on the disk */
  begin({ isEmpty = false } = {}): Promise<void> {
    this.revisionAtBegin = lastRevision(this.ledger);
    return this.mark(isEmpty ? 1 : this.revisionAtBegin);
  }

  /** Notes that every state of the disk from now on must have this revision. */
  async mark(revision = lastRevision(this.ledger)): Promise<void> {
    await runProgram('dmsetup', ['message', 'recorded', '0', 'mark', String(revision)]);
  }

  /** Sends rounds of up to four transactions at once, and marks each round when it is acknowledged. */
  async write(rounds: number, port = clientPort('recorded')): Promise<void> {
    for (let round = 0; round < rounds; round++) {
      await this.#atOnce(this.#rng.between(1, 4), port);
      await this.mark();
    }
  }

  /** Sends transactions quickly, without marks. */
  async fill(count: number, port = clientPort('recorded')): Promise<void> {
    for (let sent = 0; sent < count; sent += 10) await this.#atOnce(10, port);
  }

  /** Waits until the member's work in the background has ended. */
  async untilQuiet(): Promise<void> {
    const requests = () => readFileSync('/sys/block/dm-0/stat', 'utf8');
    for (let before = ''; before !== requests(); await sleep(QUIET_MS)) before = requests();
  }

  async killAll(): Promise<void> {
    await Promise.all(this.#members.map((member) => member.kill9()));
  }

  async #atOnce(count: number, port: number): Promise<void> {
    await Promise.all(Array.from({ length: count }, () => writeSomething(this.ledger, port, this.#rng)));
  }
}
