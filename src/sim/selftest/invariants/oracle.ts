import { crc32c } from '../../../base/util/bytes/crc32c.js';
import { decodeInternalRequest } from '../../../base/wire/index.js';
import { EntryType, Role } from '../../../store/raft/index.js';
import type { Member } from '../../../store/server/index.js';
import type { SimNode } from '../../env/node.js';
import type { Subject, Violation } from '../../history/index.js';
import type { Rule } from '../../history/rules.js';
import { wrongAttachment } from './attached-keys.js';
import { authText } from './auth-model.js';
import { requestOf } from './commands.js';
import { Configurations, configurationText, peerUrlsText } from './configurations.js';
import { LogWatch } from './log-watch.js';
import { watchOwnLog } from './own-log.js';
import { maybeGiveQuotas, wrongUse } from './prefix-uses.js';
import { keysAt, ReplicaModel } from './replica-model.js';
import { stateDifference } from './state-difference.js';

type RaftEntry = Parameters<Member['inside']['applier']['apply']>[0][number];

/** Bytes of the messages around an entry that is sent alone, and of its row in a snapshot. */
const ENTRY_OVERHEAD_BYTES = 100;
const ENTRIES_SHOWN_MAX = 5;
/** A wrong use stays wrong, so it is enough to recount after one batch of entries in so many. */
const RECOUNT_EVERY = 32;

/**
 * Checks every step of every member during a run:
 *
 *   I1  no two leaders in one term
 *   I2, I3  the logs match, and a leader has all entries committed before its term (log-watch.ts)
 *   I4  the same command at the same index, and the same revision after it, on all members and over restarts
 *   I9  the applied index is dense in each process; the state after a restart or snapshot is one that the cluster had
 *   I11 after a restart or snapshot, each key is attached to the lease that it has in the model
 *   I13 auth is on or off, and has the revision, as in the model; entries that the model refuses change no revision
 *   I14 the same members at the same index, in the members' table and in raft; one change at a time
 *   I22 no request is in the log twice
 *   I24 a member that has lost its volume never runs under its old id
 *   I27 what must wait for a member's own log does so (own-log.ts)
 *   I29 the use of each prefix that has a quota equals a recount (prefix-uses.ts)
 *
 * A model of the state is driven by the first member that applies an entry.
 */
export class Oracle {
  readonly model = new ReplicaModel();
  readonly #configurations = new Configurations();
  readonly violations: Violation[] = [];
  readonly #logs = new LogWatch((rule, message, index) =>
    this.report(rule, message, index === undefined ? [] : this.#entries.slice(index, index + 1)),
  );
  /** Called at the first violation, which ends the run. */
  onViolation: (() => void) | null = null;
  /** Called with the data of each request when the first member applies it. */
  onCommitted: ((data: Buffer) => void) | null = null;
  /** Called when the model has applied the entry at `index`. */
  onModelled: ((index: number) => void) | null = null;
  /** Index of each committed request, by its id and checksum. */
  readonly #requests = new Map<string, number>();
  /** Newest index that any member has applied. */
  applied = 0;
  /** The committed entries, by their index. */
  readonly #entries: RaftEntry[] = [];
  #sums: number[] = [0];
  /** Revision after each index. */
  #revisions: number[] = [1];
  /** State and revision of auth after each index. */
  #auths: string[] = ['off at 1'];
  readonly #leaders = new Map<number, { id: bigint; name: string }>();
  #leaderChanges = 0;
  snapshotsInstalled = 0;
  /** Totals of the entries that leaders have appended, in bytes as a line carries them. */
  readonly appended = { entries: 0, bytes: 0 };
  /** Members that are installing a snapshot: their store and memory are of different states. */
  readonly installing = new Set<string>();
  /** First HashKV for each revision and compact revision, with the member that returned it. */
  readonly #hashes = new Map<string, { hash: number; by: string }>();

  get leaderChanges(): number {
    return this.#leaderChanges;
  }

  /** @param entries the log entries at fault, whose requests the message will name */
  report(rule: Rule, message: string, entries: readonly RaftEntry[] = [], subjects: Subject[] = []): void {
    const shown = entries.slice(-ENTRIES_SHOWN_MAX);
    const lines = shown.map((entry) => `  entry ${entry.index} of term ${entry.term}: ${requestOf(entry)}`);
    if (entries.length > shown.length) lines.unshift(`  ${entries.length - shown.length} earlier entries, and then`);
    this.violations.push({
      rule,
      message: [message, ...lines].join('\n'),
      ops: [],
      revisions: [],
      requests: shown.map(requestOf),
      subjects,
    });
    this.onViolation?.();
  }

  /** Wraps the methods of a member that has just opened, to check each call. */
  attach(node: SimNode, member: Member): void {
    const { name } = node;
    if (node.lostIds.has(member.memberId)) {
      this.report('I24 rejoin', `${name} runs as ${member.memberId.toString(16)}, whose volume is lost`);
    }
    this.installing.delete(name);
    let applied = member.status().raftAppliedIndex;
    this.#stateIs(name, 'opened its data directory', applied, member);
    this.#attachmentsAre(name, 'opened its data directory', member);
    maybeGiveQuotas(member);
    this.#usesAre(name, 'opened its data directory', member);
    this.#configurationIs(name, 'opened its data directory', applied, member);

    const { raft, applier, installer, leadership } = member.inside;
    const apply = applier.apply.bind(applier);
    const resume = applier.resume.bind(applier);
    let batch: readonly RaftEntry[] = [];
    let batches = 0;
    const looked = (all: boolean): boolean => {
      if (!all) return false;
      this.#stateIs(name, 'applied its log', applied, member, batch);
      if (member.revision === this.model.revision && ++batches % RECOUNT_EVERY === 0)
        this.#usesAre(name, 'applied its log', member, this.model.kvs);
      const changesMembers = batch.some((entry) => entry.type !== EntryType.NORMAL);
      if (changesMembers) this.#configurationIs(name, 'applied its log', applied, member);
      return true;
    };
    applier.resume = () => looked(resume());
    applier.apply = (entries) => {
      for (const entry of entries) {
        applied++;
        if (entry.index !== applied) {
          this.report('I9 applied index', `${name} applies entry ${entry.index}, but entry ${applied} is next`, [
            entry,
          ]);
          applied = entry.index;
        }
        this.#committed(name, entry, member.raftTerm);
      }
      batch = [...entries];
      return looked(apply(entries));
    };

    const install = installer.install.bind(installer);
    installer.install = (ready, done) => {
      node.busy();
      this.snapshotsInstalled++;
      this.installing.add(name);
      install(ready, (err) => {
        if (err !== null) return done(err);
        this.installing.delete(name);
        const index = member.status().raftAppliedIndex;
        if (index < applied) this.report('I9 applied index', `${name} fell from ${applied} to ${index} by a snapshot`);
        applied = index;
        this.#stateIs(name, 'installed a snapshot', applied, member);
        this.#attachmentsAre(name, 'installed a snapshot', member);
        this.#usesAre(name, 'installed a snapshot', member);
        // Raft gets the new configuration a moment later.
        this.#membersAre(name, 'installed a snapshot', applied, member);
        done(null);
      });
    };

    watchOwnLog(member, (message) => this.report('I27 own log', `${name} ${message}`));
    this.#logs.follows(name);
    this.#logs.opened(name, raft.log);
    const ready = raft.ready.bind(raft);
    raft.ready = () => {
      const next = ready();
      if (next.entries.length > 0) this.#logs.appended(name, raft.log, next.entries);
      if (raft.isLeader) {
        this.appended.entries += next.entries.length;
        for (const { data } of next.entries) this.appended.bytes += data.length + ENTRY_OVERHEAD_BYTES;
      }
      return next;
    };

    const changed = leadership.changed.bind(leadership);
    leadership.changed = (state) => {
      if (state.role === Role.Leader) {
        this.#leads(name, member.memberId, member.raftTerm);
        this.#logs.leads(name, raft.term, raft.log);
      } else this.#logs.follows(name);
      changed(state);
    };
  }

  /**
   * Records the entries with which restored members begin. The model already has the restored rows, which no log
   * contains.
   */
  restored(entries: readonly RaftEntry[]): void {
    for (const entry of entries) this.#committed('a restore', entry, entry.term);
  }

  /** The members after the newest committed change. */
  get members(): ReturnType<Configurations['at']> {
    return this.#configurations.at(this.applied);
  }

  /** Whether a committed change removed the member. */
  isRemoved(id: bigint): boolean {
    return this.#configurations.isRemoved(id);
  }

  #membersAre(name: string, when: string, index: number, member: Member): void {
    for (const textOf of [configurationText, peerUrlsText]) {
      const expected = textOf(this.#configurations.at(index));
      const found = textOf(member.members());
      if (found === expected) continue;
      return this.report(
        'I14 configurations',
        `${name} ${when}: at index ${index} it has ${found}; these are ${expected}`,
      );
    }
  }

  /** Checks the list of members, and raft's voters and learners. */
  #configurationIs(name: string, when: string, index: number, member: Member): void {
    this.#membersAre(name, when, index, member);
    const expected = configurationText(this.#configurations.at(index));
    const { voters, learners } = member.configuration;
    const raft = configurationText([
      ...voters.map((id) => ({ id, isLearner: false })),
      ...learners.map((id) => ({ id, isLearner: true })),
    ]);
    if (raft !== expected) {
      this.report(
        'I14 configurations',
        `${name} ${when}: at index ${index} its raft has ${raft}; these are ${expected}`,
      );
    }
  }

  #leads(name: string, id: bigint, term: number): void {
    const known = this.#leaders.get(term);
    if (known === undefined) {
      this.#leaders.set(term, { id, name });
      this.#leaderChanges++;
    } else if (known.id !== id) {
      this.report(
        'I1 one leader a term',
        `${name} won the election of term ${term}, which ${known.name} had already won`,
      );
    }
  }

  #committed(name: string, entry: RaftEntry, inTerm: number): void {
    const { index, term, type, data } = entry;
    const sum = crc32c(data, type);
    if (index <= this.applied) {
      const first = this.#entries[index];
      if (first !== undefined && (first.term !== term || this.#sums[index] !== sum)) {
        this.report(
          'I4 same command',
          `a committed entry was replaced: the first entry below had been applied, and ${name} now applies the second`,
          [first, entry],
        );
      }
      return;
    }
    if (index > this.applied + 1) {
      this.report(
        'I4 same command',
        `${name} applies entry ${index}, and nobody has applied entry ${this.applied + 1}`,
      );
    }
    this.applied = index;
    this.#logs.committed(index, term, inTerm);
    this.#entries[index] = entry;
    this.#sums[index] = sum;
    if (type === EntryType.NORMAL) {
      this.model.applyEntry(data);
      if (data.length > 0) this.#requestCommitted(entry, sum);
    } else {
      const wrong = this.#configurations.apply(index, data);
      if (wrong !== null) this.report('I14 configurations', wrong);
    }
    this.#revisions[index] = this.model.revision;
    this.#auths[index] = this.model.auth.text;
    this.onModelled?.(index);
  }

  #requestCommitted(entry: RaftEntry, sum: number): void {
    const { index, data } = entry;
    const key = `${decodeInternalRequest(data).id} ${sum}`;
    const before = this.#requests.get(key);
    if (before !== undefined)
      this.report('I22 at most once', `the request of entry ${before} is applied again`, [entry]);
    this.#requests.set(key, index);
    this.onCommitted?.(data);
  }

  #stateIs(name: string, when: string, index: number, member: Member, entries: readonly RaftEntry[] = []): void {
    const { revision } = member;
    const expected = this.#revisions[index];
    if (expected === undefined) {
      this.report(
        'I9 applied index',
        `${name} ${when}: it is at ${index}, and the cluster has only come to ${this.applied}`,
      );
    } else if (expected !== revision) {
      const { difference, subjects } = stateDifference(member, this.model.log, expected);
      this.report(
        'I4 same state',
        `${name} ${when}, and has a wrong state after entry ${index}${difference}`,
        entries,
        subjects,
      );
    } else {
      const { auth } = member.inside;
      const found = authText(auth.enabled, auth.revision);
      const right = this.#auths[index] as string;
      if (found !== right)
        this.report('I13 auth', `${name} ${when}: auth is ${found} at index ${index}, not ${right}`, entries);
    }
  }

  #attachmentsAre(name: string, when: string, member: Member): void {
    const wrong = wrongAttachment(member, this.model.log);
    if (wrong === null) return;
    const message = `${name} ${when}, and has a key with a wrong lease at revision ${member.revision}${wrong.difference}`;
    this.report('I11 attached keys', message, [], [{ key: wrong.key }]);
  }

  #usesAre(name: string, when: string, member: Member, kvs = keysAt(this.model.log, member.revision)): void {
    const wrong = wrongUse(member, kvs);
    if (wrong !== null)
      this.report('I29 use of prefixes', `${name} ${when}, and at revision ${member.revision} counts ${wrong}`);
  }

  /** I11 for the keys, at any time: HashKV depends on revision and compact revision alone. */
  hashed(name: string, at: { hash: number; hashRevision: number; compactRevision: number }): void {
    const key = `${at.hashRevision}/${at.compactRevision}`;
    const known = this.#hashes.get(key);
    if (known === undefined) this.#hashes.set(key, { hash: at.hash, by: name });
    else if (known.hash !== at.hash) {
      this.report(
        'I11 equal hashes',
        `HashKV at revision/compact ${key} is ${at.hash} on ${name} and ${known.hash} on ${known.by}`,
      );
    }
  }
}
