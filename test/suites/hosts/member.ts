import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { MemberProcess, sleep } from '../../support/member-process.js';
import type { Status } from '../../support/raw-client.js';
import { RawClient } from '../../support/raw-client.js';
import type { Fault } from './faults.js';
import type { Network } from './network.js';
import { clientAddress, hostName, peerAddress } from './network.js';
import type { Trial } from './trial.js';

export const CLIENT_PORT = 2379;

/** A member of either kind on its own host. The one on host 4 joins the three others. */
export class Member {
  readonly host: number;
  readonly peerUrl: string;
  readonly process: MemberProcess;
  #client: RawClient | undefined;
  readonly #diskFile: string;

  constructor(host: number, network: Network, { kind, dir, tools }: Trial, fault: Fault) {
    const name = `m${host}`;
    const peerUrl = (of: number) => `http://${fault.usesNames ? hostName(of) : peerAddress(of)}:2380`;
    const clientUrl = `http://${clientAddress(host)}:${CLIENT_PORT}`;
    const cluster = [...new Set([1, 2, 3, host])].map((of) => `m${of}=${peerUrl(of)}`);
    this.host = host;
    this.peerUrl = peerUrl(host);
    this.#diskFile = join(dir, `${name}.disk`);
    writeFileSync(this.#diskFile, String(fault.syncMs ?? 0).padEnd(4));
    this.process = new MemberProcess({
      kind,
      name,
      logFile: join(dir, `${name}.log`),
      wrapper: [...network.enter(host), ...(fault.syncMs === undefined ? [] : [join(tools, 'disk'), this.#diskFile])],
      flags: [
        ...['--name', name, '--data-dir', join(dir, 'data', name)],
        ...['--listen-client-urls', clientUrl, '--advertise-client-urls', clientUrl],
        ...['--listen-peer-urls', `http://${peerAddress(host)}:2380`, '--initial-advertise-peer-urls', this.peerUrl],
        ...['--initial-cluster', cluster.join(), '--initial-cluster-state', host > 3 ? 'existing' : 'new'],
        ...(fault.flags ?? []),
      ],
    });
  }

  get client(): RawClient {
    this.#client ??= new RawClient(`${clientAddress(this.host)}:${CLIENT_PORT}`);
    return this.#client;
  }

  /** Snapshots that this run of the process began to receive. Keel and etcd log the same words. */
  get snapshots(): number {
    return this.process.log().split('receiving database snapshot').length - 1;
  }

  async status(): Promise<Status | undefined> {
    const status = await this.client.status(1000);
    if (status.ok) return status.value;
    // A channel that failed backs off, which would count as the member's time.
    this.#client?.close();
    this.#client = undefined;
    return undefined;
  }

  /** Sets the duration of a sync, in ms. Overwrites in place: disk.c must never read an empty file. */
  setDisk(sync: number | 'hang'): void {
    writeFileSync(this.#diskFile, String(sync).padEnd(4), { flag: 'r+' });
  }
}

/** @returns ms until the condition held, or Infinity if it did not within the limit */
export async function timeUntil(condition: () => boolean | Promise<boolean>, limitMs: number): Promise<number> {
  const began = performance.now();
  while (!(await condition())) {
    if (performance.now() - began > limitMs) return Number.POSITIVE_INFINITY;
    await sleep(50);
  }
  return performance.now() - began;
}
