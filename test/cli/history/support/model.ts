/** The whole history of a few keys, and what the manual says that the commands make of it. */

export interface Version {
  readonly value: string;
  readonly isLeased: boolean;
}

/** The writes of one revision. Undefined deletes the key. */
export type Writes = ReadonlyMap<string, Version | undefined>;

const equal = (a?: Version, b?: Version): boolean => a?.value === b?.value && a?.isLeased === b?.isLeased;

export class Model {
  readonly log: { readonly revision: number; readonly writes: Writes }[] = [];

  get keys(): string[] {
    return [...new Set(this.log.flatMap(({ writes }) => [...writes.keys()]))].sort();
  }

  get newest(): number {
    return this.log.at(-1)?.revision ?? 0;
  }

  at(key: string, at = this.newest): Version | undefined {
    return this.log.findLast(({ revision, writes }) => revision <= at && writes.has(key))?.writes.get(key);
  }

  isTouchedAfter(key: string, after: number, upTo = this.newest): boolean {
    return this.log.some(({ revision, writes }) => revision > after && revision <= upTo && writes.has(key));
  }

  values(): Record<string, string> {
    return Object.fromEntries(this.keys.filter((key) => this.at(key)).map((key) => [key, this.at(key)!.value]));
  }

  history(keys: readonly string[]) {
    return this.log.toReversed().flatMap(({ revision, writes }) => {
      const touched = keys.filter((key) => writes.has(key));
      const created = touched.filter((key) => !this.at(key, revision - 1));
      const changed = touched.filter((key) => this.at(key, revision - 1) && writes.get(key));
      const deleted = touched.filter((key) => !writes.get(key));
      return touched.length === 0
        ? []
        : [{ revision, created: created.map(btoa), changed: changed.map(btoa), deleted: deleted.map(btoa) }];
    });
  }

  differing(keys: readonly string[], from: number, to = this.newest): string[] {
    return keys.filter((key) => !equal(this.at(key, from), this.at(key, to)));
  }

  /** Says what puts a key that differs back to a revision. */
  action(key: string, revision: number): string {
    const [old, now] = [this.at(key, revision), this.at(key)];
    if (old?.isLeased || now?.isLeased) return 'leased';
    if (old === undefined) return 'delete';
    return now === undefined ? 'create' : 'overwrite';
  }
}
