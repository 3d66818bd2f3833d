import { ConfChange, ConfChangeType } from '../../../base/wire/index.js';

/** Maximum number of learners at a time, where the entry names none: the servers' default. */
const LEARNERS_MAX = 1;

interface Known {
  readonly id: bigint;
  readonly peerUrls: readonly string[];
  readonly isLearner: boolean;
}

/**
 * I14: the members after each committed configuration change, by etcd's rules. Independent of the servers' two tables:
 * the members, and raft's voters and learners.
 */
export class Configurations {
  readonly #members = new Map<bigint, Known>();
  readonly #removed = new Set<bigint>();
  /** Indexes of the changes, ascending, and the configuration from each of them on. */
  readonly #indexes: number[] = [0];
  readonly #lists: (readonly Known[])[] = [[]];

  /** Applies the next committed change. @returns the violation, or null */
  apply(index: number, data: Buffer): string | null {
    const before = this.#voters();
    const change = ConfChange.decode(data);
    const context = change.context.length === 0 ? {} : parse(change.context.toString());
    const peerUrls = context.peerURLs ?? [];
    const id = change.nodeId;
    const known = this.#members.get(id);
    const others = [...this.#members.values()].filter((member) => member.id !== id);
    const taken = others.some((member) => member.peerUrls.some((url) => peerUrls.includes(url)));
    if (!this.#removed.has(id)) {
      switch (change.type) {
        case ConfChangeType.REMOVE_NODE:
          // Where etcd would panic, the last voter stays.
          if (before.some((voter) => voter !== id) && this.#members.delete(id)) this.#removed.add(id);
          break;
        case ConfChangeType.UPDATE_NODE:
          if (known !== undefined && !taken) this.#members.set(id, { ...known, peerUrls });
          break;
        default: {
          const isLearner = change.type === ConfChangeType.ADD_LEARNER_NODE;
          if (context.isPromote === true) {
            if (known?.isLearner === true) this.#members.set(id, { ...known, isLearner: false });
          } else if (
            known === undefined &&
            !taken &&
            !(isLearner && this.#learners() >= (context.maxLearners ?? LEARNERS_MAX))
          ) {
            this.#members.set(id, { id, peerUrls, isLearner });
          }
        }
      }
    }
    this.#indexes.push(index);
    this.#lists.push([...this.#members.values()]);
    const after = this.#voters();
    const changed =
      before.filter((voter) => !after.includes(voter)).length + after.filter((v) => !before.includes(v)).length;
    return changed <= 1 ? null : `the change at ${index} makes ${after.join(' ')} of the voters ${before.join(' ')}`;
  }

  isRemoved(id: bigint): boolean {
    return this.#removed.has(id);
  }

  /** Returns the configuration at this index. */
  at(index: number): readonly Known[] {
    let i = this.#indexes.length - 1;
    while ((this.#indexes[i] as number) > index) i--;
    return this.#lists[i] as readonly Known[];
  }

  #learners(): number {
    return [...this.#members.values()].filter((member) => member.isLearner).length;
  }

  #voters(): bigint[] {
    return [...this.#members].flatMap(([id, { isLearner }]) => (isLearner ? [] : [id]));
  }
}

export function configurationText(members: readonly { readonly id: bigint; readonly isLearner: boolean }[]): string {
  return members
    .map(({ id, isLearner }) => `${isLearner ? 'learner' : 'voter'} ${id.toString(16)}`)
    .sort()
    .join(', ');
}

export function peerUrlsText(members: readonly Known[]): string {
  return members
    .flatMap(({ id, peerUrls }) => peerUrls.map((url) => `${id.toString(16)} at ${url}`))
    .sort()
    .join(', ');
}

function parse(json: string): { peerURLs?: string[]; isPromote?: boolean; maxLearners?: number } {
  return JSON.parse(json.replace(/"id"\s*:\s*\d+/, '"id":0')) as {
    peerURLs?: string[];
    isPromote?: boolean;
    maxLearners?: number;
  };
}
