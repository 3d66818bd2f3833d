import type { Rng } from '../../../../base/util/rng.js';
import type { TopRow, TopTable } from '../../../../base/wire/index.js';
import { TopResponse } from '../../../../base/wire/index.js';
import { prefixOf } from './prefix.js';
import { addRow, newRow, Tally } from './tally.js';

export const PERIOD_SECONDS = 10;

/** Names under which a call is counted, with one character for each byte. */
export interface Source {
  readonly client: string;
  readonly connection: string;
  readonly user: string;
  readonly call: string;
}

/** The counts of one period of PERIOD_SECONDS. */
export class Period {
  readonly number: number;
  readonly callsBySecond: Float64Array = new Float64Array(PERIOD_SECONDS);
  /** Some calls were sampled, so the counts are estimates. */
  isSampled = false;
  readonly #total = newRow();
  /** Calls come in runs from one source. A run is added up first, and then goes into the tables at once. */
  #source: Source | null = null;
  #run = newRow();
  readonly #clients: Tally;
  readonly #connections: Tally;
  readonly #users: Tally;
  readonly #calls: Tally;
  readonly #prefixes: Tally;

  constructor(number: number, rng: Rng) {
    this.number = number;
    this.#clients = new Tally(rng);
    this.#connections = new Tally(rng);
    this.#users = new Tally(rng);
    this.#calls = new Tally(rng);
    this.#prefixes = new Tally(rng);
  }

  add(source: Source, key: string | undefined, figures: TopRow): void {
    if (source !== this.#source) {
      this.#endRun();
      this.#source = source;
    }
    addRow(this.#run, figures);
    if (key !== undefined) this.#prefixes.add(prefixOf(key), figures);
  }

  #endRun(): void {
    const source = this.#source;
    if (source === null) return;
    const run = this.#run;
    addRow(this.#total, run);
    this.#clients.add(source.client, run);
    this.#connections.add(source.connection, run);
    this.#users.add(source.user, run);
    this.#calls.add(source.call, run);
    this.#source = null;
    this.#run = newRow();
  }

  report(): TopResponse {
    this.#endRun();
    const tableOf = ({ table }: Tally): TopTable =>
      this.isSampled ? { rows: table.rows.map((row) => ({ ...row, estimated: true })), partial: true } : table;
    return TopResponse.make({
      total: { ...this.#total, estimated: this.isSampled },
      clients: tableOf(this.#clients),
      connections: tableOf(this.#connections),
      users: tableOf(this.#users),
      calls: tableOf(this.#calls),
      prefixes: tableOf(this.#prefixes),
    });
  }
}
