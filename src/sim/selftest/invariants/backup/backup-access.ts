import type { Rng } from '../../../../base/util/rng.js';
import type { SimCluster } from '../../../env/cluster.js';
import type { Caller, Verb } from '../../../env/objects.js';
import { TOOL_MACHINE } from './backup-export.js';
import { historyOf } from './backup-files.js';

/** What a bucket denies for a whole run. People protect backups from ransomware in these ways. */
const POLICIES: readonly (readonly Verb[])[] = [['overwrite', 'delete'], ['overwrite'], ['delete'], ['read']];
const PASSING_DENIALS: readonly (readonly Verb[])[] = [['read'], ['read'], ['read', 'delete'], ['delete'], ['list']];

/** Draws what the destination of backups denies, for ever and for a while, and damages snapshots as they arrive. */
export class BackupAccess {
  readonly policy: readonly Verb[];
  readonly #cluster: SimCluster;
  readonly #rng: Rng;
  readonly #note: (text: string) => void;
  /** The right bytes of the damaged snapshots, by their names. */
  readonly #damaged = new Map<string, Buffer>();
  /** The histories of which each process has read a file. */
  readonly #readBy = new Map<Caller, Set<string>>();
  #isTroubled = false;

  constructor(cluster: SimCluster, rng: Rng, note: (text: string) => void) {
    this.#cluster = cluster;
    this.#rng = rng;
    this.#note = note;
    this.policy = rng.chance(1, 3) ? rng.pick(POLICIES) : [];
    if (this.policy.length > 0) note(`the destination of backups always denies to ${this.policy.join(' and ')}`);
    this.#denyPolicyAlone();
    cluster.objects.onRead = (name, caller) => {
      this.#readBy.set(caller, (this.#readBy.get(caller) ?? new Set()).add(historyOf(name)));
    };
  }

  #denyPolicyAlone(): void {
    const { denials } = this.#cluster.objects;
    denials.clear();
    denials.set('*', this.policy).set(TOOL_MACHINE, []);
  }

  /** In half of the runs, permissions come and go from now on, and snapshots are damaged. */
  startTrouble(): void {
    this.#isTroubled = this.#rng.chance(1, 2);
    this.#changeLater();
  }

  #changeLater(): void {
    const { engine, objects, nodes } = this.#cluster;
    const rng = this.#rng;
    engine.schedule(rng.between(200, 6000) * 1000, () => {
      if (!this.#isTroubled) return;
      this.#denyPolicyAlone();
      if (rng.chance(1, 2)) {
        const who = rng.pick(['*', (this.#cluster.leader() ?? rng.pick(nodes)).name]);
        const verbs = rng.pick(PASSING_DENIALS);
        objects.denials.set(who, [...this.policy, ...verbs]);
        this.#note(`the destination of backups denies ${who} to ${verbs.join(' and ')}`);
      }
      this.#changeLater();
    });
  }

  heal(): void {
    this.#isTroubled = false;
    this.#denyPolicyAlone();
  }

  /** May flip a bit of a snapshot that has just been stored, unless no member could ever find that out. */
  maybeDamage(name: string): void {
    if (!this.#isTroubled || this.policy.includes('read') || !this.#rng.chance(1, 3)) return;
    const { objects } = this.#cluster.objects;
    const right = objects.get(name) as Buffer;
    const wrong = Buffer.from(right);
    const at = this.#rng.between(0, wrong.length - 1);
    wrong.writeUInt8(wrong.readUInt8(at) ^ 1, at);
    this.#damaged.set(name, right);
    objects.set(name, wrong);
    this.#note(`${name} is damaged`);
  }

  isDamaged(name: string): boolean {
    return this.#damaged.has(name);
  }

  /** Puts the right bytes back, so that any damage that is found later is a fault of the members. */
  repair(): void {
    const { objects } = this.#cluster.objects;
    for (const [name, bytes] of this.#damaged) if (objects.has(name)) objects.set(name, bytes);
    this.#damaged.clear();
  }

  /** Whether a process knows that the files of a history can be read. One that does not may go by their sizes. */
  hasRead(caller: Caller, history: string): boolean {
    return this.#readBy.get(caller)?.has(history) === true;
  }
}
