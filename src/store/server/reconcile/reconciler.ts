import { hex } from '../../../base/util/bytes/hex.js';
import type { Logger } from '../../../base/util/interfaces/log.js';
import type { Task } from '../../../base/util/time/task.js';
import { runTask, wait } from '../../../base/util/time/task.js';
import type { PeerResponder } from '../../peer/index.js';
import { hasTls, withoutTls } from '../../peer/index.js';
import type { Completion } from '../api.js';
import { followsTlsChange, requestTimeoutMs } from '../config.js';
import type { ServerError } from '../errors.js';
import { rejoinIdOf } from '../ids.js';
import type { Mismatch } from '../metrics.js';
import type { MemberParts } from '../replication/parts.js';
import type { ReadRequests } from '../requests/reads.js';
import type { Reconfiguration } from '../requests/reconfiguration.js';
import { decideAdmission, decideChange, explainStranded } from './decide.js';
import type { Change, Seat, Wait } from './facts.js';
import type { Inspector } from './inspector.js';
import { READ_MS } from './members-file.js';

export interface ReconcilerParts extends MemberParts {
  readonly log: Logger;
  readonly reads: ReadRequests;
  readonly changes: Reconfiguration;
  readonly inspector: Inspector;
  readonly tlsChange: { check(): void };
}

/** Error code for a new ID that the cluster has already removed. The empty member then draws a new nonce. */
export const ID_USED = 'ERR_REJOIN_ID_USED';

type Refusal = Parameters<PeerResponder>[0];

/**
 * The loop of --members-file, --auto-rejoin and --auto-promote: inspect the members, decide on one change, make it, and inspect again.
 * Followers run it too, so that they can say why the members differ from their list. Only a leader acts.
 */
export class Reconciler {
  readonly #parts: ReconcilerParts;
  /** An empty member that waits for the response to its request for an ID. */
  #applicant: { readonly peerUrls: readonly string[]; readonly reply: PeerResponder<null> } | null = null;
  #mismatch: Omit<Wait, 'kind'> | null = null;
  #nextRound = 0;
  #isRunning = false;

  constructor(parts: ReconcilerParts) {
    this.#parts = parts;
  }

  /** Why the members differ from the list; null if they match it. */
  get mismatch(): Mismatch | null {
    return this.#mismatch?.reason ?? null;
  }

  tick(now: number): void {
    if (now < this.#nextRound) return;
    this.#nextRound = now + READ_MS;
    this.#parts.inspector.refresh(() => {});
    this.#parts.tlsChange.check();
    this.#wake();
  }

  /** Handles the request `rejoin`. Answers once the learner is added, or with the reason for a refusal. */
  onRequest(peerUrls: readonly string[], reply: PeerResponder<null>): void {
    if (this.#applicant !== null) return reply(refused('the leader is busy with another rejoin'), null);
    this.#applicant = { peerUrls, reply };
    this.#wake();
  }

  #wake(): void {
    if (this.#isRunning) return;
    this.#isRunning = true;
    runTask(this.#run(), (err) => {
      this.#isRunning = false;
      if (err !== null) this.#parts.env.fatal(err);
    });
  }

  *#run(): Task<void> {
    for (let hasChanged = true; hasChanged || this.#applicant !== null; ) {
      if (this.#applicant !== null) {
        this.#applicant.reply(yield* this.#admit(this.#applicant.peerUrls), null);
        this.#applicant = null;
      }
      hasChanged = yield* this.#step();
    }
  }

  /** @returns whether the members have changed */
  *#step(): Task<boolean> {
    const { inspector, raft } = this.#parts;
    const facts = inspector.facts();
    // Decide nothing while this member replays its log, since its view of the members is old. But do report an error in its file, which may
    // be why the member cannot reach its peers.
    if (inspector.state === 'starting' && facts.list?.error === null) {
      const reason = inspector.isStranded ? explainStranded(facts) : null;
      if (reason !== null) this.#report(reason);
      return false;
    }
    let decision = decideChange(facts);
    if (decision.kind === 'ask') decision = decideChange(yield* inspector.ask());
    if (decision.kind === 'done' || decision.kind === 'ask') this.#report(null);
    else if (decision.kind === 'wait') this.#report(decision);
    else if (raft.leader === 0n) {
      this.#report({
        reason: 'no-quorum',
        text: 'there is no leader; go back to the previous list, and start its members',
      });
    } else {
      this.#report({
        reason: 'in-progress',
        text: `the leader is about to ${decision.kind} member ${hex(decision.member.id)}`,
      });
      return raft.isLeader && (yield* this.#change(decision));
    }
    return false;
  }

  *#change(change: Change): Task<boolean> {
    const { changes, log } = this.#parts;
    const { id, name } = change.member;
    const fields = { member: hex(id), name };
    const err = yield* outcome((done) => {
      if (change.kind === 'update') {
        log.info('recording the new peer URLs of a member', { ...fields, 'peer-urls': change.peerUrls });
        changes.update(id, change.peerUrls, done);
      } else if (change.kind === 'remove') {
        log.info('removing a member that --members-file does not list', fields);
        changes.remove(id, done);
      } else {
        log.info('promoting a learner that caught up', fields);
        changes.promote(id, done);
      }
    });
    if (err !== null)
      log.warn(`failed to ${change.kind} a member; the leader will try again`, { ...fields, error: err.code });
    return err === null;
  }

  *#admit(peerUrls: readonly string[]): Task<Refusal> {
    const { raft, reads, inspector, membership, changes, log } = this.#parts;
    if (!raft.isLeader) return refused('the member that was asked is no longer the leader');
    // The read proves that there is a quorum, and that the members are current.
    const unconfirmed = yield* outcome((done) => reads.whenCurrent(done, () => done.ok(null)));
    if (unconfirmed !== null) return failed(unconfirmed);
    const admission = decideAdmission(yield* inspector.ask(), peerUrls, inspector.knownSeat(peerUrls));
    if (typeof admission === 'string') return refused(admission);
    const { seat, old } = admission;
    // Only `old`, which was read before this request, is removed below. So a late response cannot remove a member that has joined since.
    const nonce = yield* this.#askSeat(seat, old?.id ?? 0n);
    if (typeof nonce === 'string') {
      return refused(`the leader found no member without data at ${seat.peerUrls.join()}: ${nonce}`);
    }
    const id = rejoinIdOf(seat.peerUrls, nonce, seat.isVoter);
    if (membership.isRemoved(id)) return { code: ID_USED, message: `member ${hex(id)} has been removed` };
    if (old !== undefined) {
      log.warn('removing a member that has lost its data', { member: hex(old.id), name: old.name });
      const err = yield* outcome((done) => changes.remove(old.id, done));
      if (err !== null) return failed(err);
    }
    log.info('adding a member without data as a learner', { member: hex(id), 'peer-urls': seat.peerUrls });
    const err = yield* outcome((done) => changes.addAs(id, seat.peerUrls, true, done));
    return err && failed(err);
  }

  /**
   * Anybody who reaches the peer port can ask for an ID. So the leader dials the URLs that it knows itself, and acts only if the
   * process there gives up the old ID.
   * @returns the nonce for the new ID, or the text of an error
   */
  #askSeat({ name, peerUrls }: Seat, oldId: bigint): Task<number | string> {
    const { hub, config, clusterId } = this.#parts;
    const question = { clusterId: hex(clusterId), id: hex(oldId), ...(name !== undefined && { name }) };
    const lacksCertificates = followsTlsChange(config) && !hasTls(config.advertisePeerUrls);
    const urls = [...peerUrls, ...(lacksCertificates ? withoutTls(peerUrls) : [])];
    return wait((done) =>
      hub.requestAt(urls, 'give-up-id', question, requestTimeoutMs(config), (err, nonce) => {
        const isNonce = typeof nonce === 'number' && nonce === nonce >>> 0;
        done(null, err?.message ?? (isNonce ? nonce : 'malformed answer'));
      }),
    );
  }

  #report(mismatch: Omit<Wait, 'kind'> | null): void {
    const { log, config } = this.#parts;
    if (!config.membersFile || mismatch?.text === this.#mismatch?.text) return;
    this.#mismatch = mismatch;
    if (mismatch === null) return log.info('the members match --members-file');
    const { reason, text } = mismatch;
    const subject = reason === 'bad-file' ? '--members-file is ignored' : 'the members differ from --members-file';
    log[reason === 'in-progress' ? 'info' : 'warn'](`${subject}: ${text}`, { reason });
  }
}

/** Waits for a call of the member. @returns its error, or null */
function outcome(call: (done: Completion<unknown>) => void): Task<ServerError | null> {
  return wait((done) => call({ ok: () => done(null, null), fail: (err) => done(null, err) }));
}

function refused(message: string): Refusal {
  return { code: 'ERR_REJOIN_REFUSED', message };
}

function failed(err: ServerError): Refusal {
  return refused(`the leader could not change the members: ${err.message}`);
}
