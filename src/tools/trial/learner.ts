import { existsSync } from 'node:fs';
import { hex } from '../../base/util/bytes/hex.js';
import { messageOf } from '../../base/util/thrown.js';
import type { Member } from '../../client/index.js';
import { KeelError } from '../../client/index.js';
import type { RunningMember, TlsOptions } from '../../index.js';
import { JsonLogger, nullLogger, startMember } from '../../index.js';
import { sizeHeapFor } from '../v8/size-heap.js';
import type { TrialDirectory, TrialRecord } from './directory.js';
import type { Etcd } from './etcd.js';
import { explained, LEARNER_NAME } from './inspect.js';
import type { Output } from './output.js';
import { pause } from './pause.js';
import { TrialError } from './trial-error.js';

export interface LearnerParts {
  readonly etcd: Etcd;
  readonly directory: TrialDirectory;
  readonly output: Output;
  readonly options: { readonly peerTls: TlsOptions; readonly debug: boolean };
}

/** For how long a change of members is tried again. etcd refuses one for 5 s after a member has connected. */
const RETRY_FOR_MS = 30_000;
const RETRY_PAUSE_MS = 500;
/** A cluster that takes longer to answer may lack its quorum. A needless restart of the member does no harm. */
const QUORUM_TIMEOUT_MS = 2000;

/** The trial's member, from the request that adds it until its removal is confirmed. */
export class Learner {
  /** Set when the member has failed. It must not be used any more. */
  failure: Error | null = null;
  /** Whether a voter has refused the member as removed. */
  isRemoved = false;
  readonly #parts: LearnerParts;
  #record: TrialRecord;
  #running: RunningMember | null = null;
  #hasStoppedEarly = false;

  constructor(parts: LearnerParts, record: TrialRecord) {
    this.#parts = parts;
    this.#record = record;
  }

  /** Whether the member runs, and somebody has promoted it. */
  get votes(): boolean {
    const member = this.failure === null ? this.#running?.member : undefined;
    return member?.configuration.voters.includes(member.memberId) ?? false;
  }

  /** The ID of the member whose snapshot is arriving, or null. */
  get snapshotSender(): bigint | null {
    const member = this.failure === null && !this.isRemoved ? this.#running?.member : undefined;
    const transfers = [...(member?.metrics().snapshotsReceived ?? [])];
    return transfers.find(([, { running }]) => running > 0)?.[0] ?? null;
  }

  /** Adds the learner to the cluster. Call `leave` even if this fails. @returns its ID in hex */
  async add(): Promise<string> {
    const { etcd, directory } = this.#parts;
    directory.writeRecord(this.#record);
    const deadline = performance.now() + RETRY_FOR_MS;
    const request = async (): Promise<Member> => {
      try {
        return (await etcd.client.cluster.memberAdd(this.#record.advertisePeerUrls, { isLearner: true })).member;
      } catch (err) {
        if (!(err instanceof KeelError) || err.code !== 'ERR_UNHEALTHY' || performance.now() > deadline) throw err;
        return pause(RETRY_PAUSE_MS).then(request);
      }
    };
    const memberId = hex((await explained(request(), 'cannot add the learner')).id);
    this.#record = { ...this.#record, memberId };
    directory.writeRecord(this.#record);
    return memberId;
  }

  async start(): Promise<RunningMember> {
    const { directory, options } = this.#parts;
    const { peers, listenPeerUrls, advertisePeerUrls, memoryBudget } = this.#record;
    const config = {
      trial: true,
      name: LEARNER_NAME,
      dataDir: directory.dataPath,
      initialClusterState: 'existing' as const,
      initialCluster: [...peers, { name: LEARNER_NAME, peerUrls: advertisePeerUrls }],
      advertisePeerUrls,
      memoryBudget,
    };
    const followBudgetOf = sizeHeapFor(config);
    const running = await startMember({
      config,
      listenPeerUrls,
      listenClientUrls: [],
      peerTls: options.peerTls,
      logger: options.debug ? new JsonLogger() : nullLogger,
      onFatal: (err) => {
        this.failure ??= err;
      },
    });
    followBudgetOf(running);
    void running.ended.then(() => {
      this.isRemoved = !this.#hasStoppedEarly;
    });
    this.#running = running;
    return running;
  }

  /**
   * Removes the member from the cluster, and only then stops it and deletes its data. While it votes, this never gives up.
   * @throws TrialError if the member may still be listed. Its record and its data then stay for the next run
   */
  async leave(): Promise<void> {
    // The removal may wait for a defragmentation, which waits for the snapshot. In that case the member has to stop first.
    this.#hasStoppedEarly = this.snapshotSender !== null && !this.votes;
    if (this.#hasStoppedEarly) await this.#running?.stop();
    const deadline = performance.now() + RETRY_FOR_MS;
    let reported = '';
    for (let error = await this.#tryToRemove(); error !== null && !this.isRemoved; error = await this.#tryToRemove()) {
      await this.#maybeRestart();
      const command = `etcdctl member remove ${this.#record.memberId ?? 'ID'}`;
      if (!this.votes && performance.now() > deadline) {
        const wayOut = `Run keel try again with --data-dir ${this.#parts.directory.path}, or run: ${command}`;
        throw new TrialError(`cannot remove the trial's member: ${error}. ${wayOut}`);
      }
      const advice = this.votes ? ` It votes, so do not kill this process. You may run: ${command}` : '';
      const text = `The cluster has not removed the trial's member yet (${error}). Trying again.${advice}`;
      if (text !== reported) this.#parts.output.step(text);
      reported = text;
      await pause(RETRY_PAUSE_MS);
    }
    if (this.failure === null) await this.#running?.stop();
    this.#parts.directory.clear();
  }

  /** @returns null once the cluster does not list the member, or else the error. @throws TrialError */
  async #tryToRemove(): Promise<string | null> {
    const { etcd, directory } = this.#parts;
    try {
      const { header, members } = await etcd.client.cluster.memberList(
        this.#canRestart ? { timeoutMs: QUORUM_TIMEOUT_MS } : {},
      );
      if (hex(header.clusterId) !== this.#record.clusterId) {
        throw new TrialError(
          `${directory.path} is from a trial in cluster ${this.#record.clusterId}, and the endpoints are of ${hex(header.clusterId)}. ` +
            'Give the endpoints of that cluster, or another --data-dir',
        );
      }
      const own = members.find((member) => isOwnMember(this.#record, member));
      if (own !== undefined) await etcd.client.cluster.memberRemove(own.id);
      // etcd syncs its commit index only with the next entry, which this call makes. After a power cut before that, it would
      // need this member's vote again.
      if (own?.isLearner === false) await etcd.client.maintenance.alarms();
      return null;
    } catch (err) {
      if (err instanceof TrialError) throw err;
      return messageOf(err);
    }
  }

  get #canRestart(): boolean {
    return this.#running === null && this.failure === null && existsSync(`${this.#parts.directory.dataPath}/member`);
  }

  /** A cluster that does not answer may have promoted the member of an earlier run, and may lack its vote. */
  async #maybeRestart(): Promise<void> {
    const { output } = this.#parts;
    if (!this.#canRestart) return;
    output.step("Restarting the trial's member, since the cluster may need its vote.");
    await this.start().catch((err: Error) => {
      this.failure = err;
      output.step(`The member does not start: ${err.message}`);
    });
  }
}

/** If the answer to the request was lost, the learner is a new one at the trial's own peer URLs, which has never started. */
export function isOwnMember(record: TrialRecord, { id, name, peerUrls, isLearner }: Member): boolean {
  if (record.memberId !== undefined) return hex(id) === record.memberId;
  const isNew = !record.peers.some((peer) => peer.id === hex(id));
  const hasOwnUrls = String(peerUrls.toSorted()) === String(record.advertisePeerUrls.toSorted());
  return isNew && isLearner && name === '' && hasOwnUrls;
}
