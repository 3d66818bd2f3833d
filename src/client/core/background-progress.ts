import type { ResponseHeader } from '../../base/wire/index.js';
import { Health, Maintenance, StatusResponse } from '../../base/wire/index.js';
import { AuthRetries } from './auth-retries.js';
import type { Status } from './status.js';
import { isLoginDelayed, judge } from './status.js';
import type { Link } from './token.js';
import type { Call, Connection } from './transport.js';

export const BACKGROUND_PROGRESS_MS = 5000;
const PROBE_TIMEOUT_MS = 30_000;

/**
 * Whether a server's answers to progress requests can be trusted. Before 3.4.25 and 3.5.8, etcd sends them ahead of events
 * (etcd-io/etcd#15220). Before 3.4.31 and 3.5.13, one request can block the answers to all later ones (etcd-io/etcd#17507).
 * Keel reports the version of an etcd with both fixes. Pre-releases do not count.
 */
export function hasReliableProgress(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = /^\d+\.\d+\.\d+$/.test(version) ? version.split('.').map(Number) : [];
  if (major !== 3) return major > 3;
  return minor > 5 || (minor === 5 && patch >= 13) || (minor === 4 && patch >= 31);
}

/**
 * The progress requests that the client sends by itself on one watch stream, so that a quiet watch can resume after a
 * compaction. Their answers are hidden from the program.
 */
export class BackgroundProgress {
  readonly #link: Link;
  readonly #connection: Connection;
  readonly #send: () => void;
  #state: 'unverified' | 'verified' | 'stopped' = 'unverified';
  /** The connection has shown that it ends at a member, and not at a proxy. */
  #isMember = false;
  /** The member that serves the stream, and the highest revision that it has shown. */
  #memberId = 0n;
  #revision = 0;
  #isProbing = false;
  #probe: Call | null = null;
  #hasSent = false;
  /** Requests of the program that have had no answer. */
  #answersOwed = 0;
  #hasProgramAskedLast = false;
  #answeredRevision = 0;

  /** @param send sends a progress request on the stream, which runs on `connection` */
  constructor(link: Link, connection: Connection, send: () => void) {
    this.#link = link;
    this.#connection = connection;
    this.#send = send;
  }

  /** Records the header of a response on the stream. */
  saw(header: ResponseHeader): void {
    this.#memberId = header.memberId;
    this.#revision = Math.max(this.#revision, header.revision);
  }

  /**
   * Asks for progress if the member is known to answer correctly, and otherwise finds that out first.
   * @param startRevision the highest of the stream's watches. A member ignores requests until it has reached that revision, and
   *   each ignored request makes later watches distrust one answer: see `Watcher.earlierProgressRequests`.
   */
  tick(startRevision: number): void {
    if (this.#isProbing || this.#maybeSend(startRevision)) return;
    this.#isProbing = true;
    const done = (): void => {
      this.#isProbing = false;
      this.#maybeSend(startRevision);
    };
    if (this.#isMember) this.#readStatus(new AuthRetries(this.#link), done);
    else this.#probeMember(done);
  }

  programAsked(): void {
    this.#answersOwed++;
    this.#hasProgramAskedLast = true;
  }

  /**
   * Records an answer. Answers do not name their requests, so the program gets the first one after its request. That one may
   * belong to an earlier background request, so the program also gets the next one if it has a higher revision.
   * @returns whether the program should see the answer
   */
  answered(revision: number): boolean {
    const isHigher = revision > this.#answeredRevision;
    this.#answeredRevision = revision;
    if (this.#answersOwed === 0) return !this.#hasSent || (this.#hasProgramAskedLast && isHigher);
    this.#answersOwed--;
    return true;
  }

  stop(): void {
    this.#state = 'stopped';
    this.#probe?.cancel();
    this.#probe = null;
  }

  #maybeSend(startRevision: number): boolean {
    if (this.#state !== 'verified' || this.#revision < startRevision) return false;
    this.#hasSent = true;
    this.#hasProgramAskedLast = false;
    // One answer makes up for all requests of the program that the member has ignored.
    this.#answersOwed = Math.min(this.#answersOwed, 1);
    this.#send();
    return true;
  }

  /**
   * `etcd grpc-proxy` logs an error at each progress request, and panics before 3.4.19. It passes Status on to a member, but has no
   * health service, which every member has.
   */
  #probeMember(done: () => void): void {
    if (this.#state === 'stopped') return;
    const options = { timeoutMs: PROBE_TIMEOUT_MS, metadata: null };
    this.#probe = this.#connection.unary(Health.Check.path, Buffer.alloc(0), options, (status, reply) => {
      this.#probe = null;
      this.#isMember = reply !== null;
      if (this.#isMember) this.#readStatus(new AuthRetries(this.#link), done);
      else if (judge(status, 'read') === 'retry') done();
      else this.stop();
    });
  }

  #readStatus(retries: AuthRetries, done: () => void): void {
    if (this.#state === 'stopped') return;
    const { tokens } = this.#link;
    const failed = (status: Status) =>
      isLoginDelayed(status) || judge(status, 'read') === 'retry' ? done() : this.stop();
    if (!tokens.ready)
      return tokens.fetch((status) => (status === null ? this.#readStatus(retries, done) : failed(status)));
    const { generation } = tokens;
    const options = { timeoutMs: PROBE_TIMEOUT_MS, metadata: tokens.metadata(false) };
    this.#probe = this.#connection.unary(Maintenance.Status.path, Buffer.alloc(0), options, (status, reply) => {
      this.#probe = null;
      if (reply !== null) {
        this.#verify(reply);
        return done();
      }
      const waitMs = retries.refused(status.message, generation);
      if (waitMs === null) failed(status);
      else if (waitMs === 0) this.#readStatus(retries, done);
      else done();
    });
  }

  #verify(reply: Buffer): void {
    try {
      const { header, version } = StatusResponse.decode(reply);
      // A proxy may pass the calls of one connection to different members.
      if (header?.memberId !== this.#memberId) return;
      this.saw(header);
      this.#state = hasReliableProgress(version) ? 'verified' : 'stopped';
    } catch {
      // The program has not made this call, so an undecodable reply must not fail it.
      this.stop();
    }
  }
}
