/** Writes a data directory with a real member, and notes what that member has acknowledged. */
import { cpSync, readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { Rng } from '../../../src/base/util/rng.js';
import { memberDefaults } from '../../../src/index.js';
import type { Members } from '../../support/servers/members.js';
import { until, untilPasses } from '../../support/time/until.js';

export interface Write {
  readonly key: string;
  readonly revision: number;
  /** Null for a deletion. */
  readonly value: string | null;
}

export interface Contents {
  /** Oldest first. */
  readonly writes: Write[];
  readonly leases: Set<number>;
  /** The key that each role may read, or ''. */
  readonly roles: Map<string, string>;
}

const ENDINGS = ['stopped', 'in use', 'stopped', 'in use', 'stopped after a rest'] as const;

export interface Store {
  /** The data directory, and the WAL's directory if it has its own. */
  readonly folders: readonly string[];
  readonly ending: (typeof ENDINGS)[number];
  readonly acknowledged: Contents;
  readonly compactRevision: number;
}

/** The seed decides the requests. Where the flushes fall between them depends on the machine. */
export async function buildStore(members: Members, seed: number): Promise<Store> {
  const rng = new Rng(seed);
  const ending = ENDINGS[seed % ENDINGS.length]!;
  const walDir = ending === 'stopped' && rng.chance(3, 10) ? members.path('wal') : '';
  const tuning = {
    ...memberDefaults().tuning,
    walSegmentBytes: 128 << 10,
    valueFileBytes: 32 << 10,
    flushIntervalMs: rng.pick([2, 20, 1000]),
    checkpointRows: rng.pick([20, 100_000]),
  };
  const writer = new Writer(rng);
  // Each start moves the rows of LevelDB's log into a new table.
  for (let startsLeft = 1 + rng.below(3); startsLeft >= 0; startsLeft--) {
    const member = await members.start({ config: { walDir, tuning } });
    await member.ready;
    writer.url = member.clientUrls[0]!;
    await writer.writeSome();
    if (startsLeft === 0 && ending === 'stopped after a rest') {
      await writer.writeMegabytes();
      await until(() => isLogEmpty(members.path('data')), "LevelDB's log is empty");
    }
    // The copy is what a crash would leave. It fails if LevelDB deletes a file meanwhile.
    if (startsLeft === 0 && ending === 'in use')
      await untilPasses(async () => cpSync(members.path('data'), members.path('copy'), { recursive: true }));
    await member.stop();
  }
  const folders = [members.path(ending === 'in use' ? 'copy' : 'data'), ...(walDir === '' ? [] : [walDir])];
  return { folders, ending, acknowledged: writer.acknowledged, compactRevision: writer.compactRevision };
}

function isLogEmpty(dataDir: string): boolean {
  const dir = join(dataDir, 'member/keel/db-1');
  const logs = readdirSync(dir).filter((name) => name.endsWith('.log'));
  return logs.every((name) => statSync(join(dir, name), { throwIfNoEntry: false })?.size === 0);
}

const base64 = (text: string): string => Buffer.from(text).toString('base64');

/** Sends drawn requests to the JSON gateway. */
class Writer {
  url = '';
  compactRevision = 0;
  readonly acknowledged: Contents = { writes: [], leases: new Set(), roles: new Map() };
  readonly #rng: Rng;
  #lastId = 0;

  constructor(rng: Rng) {
    this.#rng = rng;
  }

  async writeSome(): Promise<void> {
    const rng = this.#rng;
    // Such changes replace rows, so their loss changes neither the number of rows nor the revision.
    for (let left = rng.below(6); left > 0; left--) await this.#changeRole();
    if (this.acknowledged.writes.length > 0 && rng.chance(3, 10)) return;
    for (let left = 20 + rng.below(40); left > 0; left--) {
      const dice = rng.below(100);
      if (dice < 60) await this.#put([this.#key()], rng.pick([10, 300, 3000]));
      else if (dice < 70) await this.#put([...new Set(Array.from({ length: 20 }, () => this.#key()))], 200);
      else if (dice < 82) await this.#delete(this.#key());
      else if (dice < 95) await this.#changeLease();
      else if (dice < 99) await this.#compact();
      else await this.#post('maintenance/defragment', {});
    }
  }

  /** After so many bytes, a member that comes to rest moves its newest rows and its counters from LevelDB's log into a table. */
  async writeMegabytes(): Promise<void> {
    const keys = Array.from({ length: 100 }, (_, i) => `bulk${i}`);
    for (let i = 0; i < 12; i++) await this.#put(keys, 1900);
  }

  #key(): string {
    return `key${this.#rng.below(60)}`;
  }

  async #put(keys: string[], bytes: number): Promise<void> {
    const puts = keys.map((key) => ({ key, value: `${++this.#lastId}`.padEnd(bytes, `-${this.#rng.below(1e9)}`) }));
    const success = puts.map(({ key, value }) => ({ requestPut: { key: base64(key), value: base64(value) } }));
    const { revision } = await this.#post('kv/txn', { success });
    this.acknowledged.writes.push(...puts.map((put) => ({ ...put, revision })));
  }

  async #delete(key: string): Promise<void> {
    const { revision, deleted } = await this.#post('kv/deleterange', { key: base64(key) });
    if (deleted > 0) this.acknowledged.writes.push({ key, revision, value: null });
  }

  async #changeLease(): Promise<void> {
    const { leases } = this.acknowledged;
    const ID = 1 + this.#rng.below(4);
    if (leases.delete(ID)) return void (await this.#post('lease/revoke', { ID }));
    await this.#post('lease/grant', { ID, TTL: 1_000_000 });
    leases.add(ID);
  }

  async #changeRole(): Promise<void> {
    const { roles } = this.acknowledged;
    const name = `role${this.#rng.below(3)}`;
    // A large role can have a block of a table to itself.
    const key = `readable${++this.#lastId}`.padEnd(this.#rng.pick([0, 20_000, 20_000]), '.');
    const before = roles.get(name);
    if (before === undefined) await this.#post('auth/role/add', { name });
    else await this.#post('auth/role/revoke', { role: name, key: base64(before) });
    await this.#post('auth/role/grant', { name, perm: { permType: 'READ', key: base64(key) } });
    roles.set(name, key);
  }

  async #compact(): Promise<void> {
    const revision = this.acknowledged.writes.at(-1)?.revision ?? 0;
    if (revision <= this.compactRevision) return;
    await this.#post('kv/compaction', { revision, physical: true });
    this.compactRevision = revision;
  }

  async #post(path: string, request: object): Promise<{ revision: number; deleted: number }> {
    const response = await fetch(`${this.url}/v3/${path}`, { method: 'POST', body: JSON.stringify(request) });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path}: ${text}`);
    const { header, deleted = 0 } = JSON.parse(text);
    return { revision: Number(header?.revision), deleted: Number(deleted) };
  }
}
