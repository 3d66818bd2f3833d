/** Connects to ports of a pod's own programs. All pods share the machine's addresses, so the owner is checked. */
import { existsSync } from 'node:fs';
import type { Duplex } from 'node:stream';
import { allProcesses, familyOf, pidsWithEnv } from '../../host/processes.js';
import { socketsAt, socketsOf } from '../../host/sockets.js';
import { CONTAINER_MARK } from '../command.js';
import type { ContainerRun } from '../container-run.js';
import { dial } from './dial.js';

const LOCALHOST = '127.0.0.1';

export class PodPorts {
  /** Inodes of sockets that are known to be the pod's. */
  #known = new Set<string>();

  /** Also finds programs that listen on 127.0.0.1 alone. @throws Error if no program of the pod listens there */
  async dial(ip: string, port: number, runs: Iterable<ContainerRun>): Promise<Duplex> {
    const all = [...runs];
    for (const host of new Set([ip, LOCALHOST])) {
      if (await this.#isOurs(host, port, all)) return dial(host, port);
    }
    throw new Error(`dial tcp ${ip}:${port}: connect: connection refused`);
  }

  async #isOurs(host: string, port: number, runs: readonly ContainerRun[]): Promise<boolean> {
    // The owner of a port is known on Linux only. Elsewhere trust the pod's own address, but not the shared localhost.
    if (!existsSync('/proc/net/tcp')) return host !== LOCALHOST;
    const listening = await socketsAt('TCP', host, port);
    if (listening.length === 0) return false;
    const isKnown = (): boolean => listening.every((inode) => this.#known.has(inode));
    if (isKnown()) return true;
    const processes = allProcesses();
    const pids = runs.flatMap(({ id, record }) => [
      ...familyOf(record.pid, processes).map(({ pid }) => pid),
      ...pidsWithEnv(`${CONTAINER_MARK}=${id}`),
    ]);
    this.#known = new Set((await Promise.all([...new Set(pids)].map(socketsOf))).flat());
    return isKnown();
  }
}
