import { randomUUID } from 'node:crypto';
import { get } from 'node:http';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { majority } from '../base/util/majority.js';
import { Faults } from '../cluster/faults.js';
import type { Flags, MemberInfo } from './keeper-api.js';
import { KeptProcess, poll } from './kept-process.js';
import { PortBlock } from './ports.js';

/** Above the ports of `npm start`, below the node ports of Services. */
const PORTS = { first: 24_000, blocks: 250, size: 24 };
const PROBE_MS = 1000;

interface Member extends MemberInfo {
  readonly process: KeptProcess;
  readonly peerUrls: readonly string[];
}

/** Members in the keeper's process. They are asked through their health checks, which need no login. */
export class KeptCluster {
  readonly #dir: string;
  readonly #members = new Map<string, Member>();
  readonly faults = new Faults(() =>
    [...this.#members.values()].map(({ name, peerUrls, process }) => ({ name, peerUrls, child: process.child })),
  );

  constructor(dir: string) {
    this.#dir = dir;
  }

  async start(size: number, flags: Flags): Promise<MemberInfo[]> {
    const ports = await new PortBlock(PORTS).take(size * 2);
    const names = Array.from({ length: size }, (_, i) => `m${i + 1}`);
    const peerUrl = (name: string) => urlOf(ports[size + names.indexOf(name)]!);
    const token = randomUUID();
    const infos = names.map((name, i) => ({ name, endpoint: urlOf(ports[i]!), dataDir: join(this.#dir, name) }));
    for (const info of infos) {
      const process = new KeptProcess(info.name, 'server', {
        'log-level': 'warn',
        'initial-cluster-token': token,
        ...flags,
        name: info.name,
        'data-dir': info.dataDir,
        'listen-client-urls': info.endpoint,
        'advertise-client-urls': info.endpoint,
        'listen-peer-urls': peerUrl(info.name),
        'initial-advertise-peer-urls': peerUrl(info.name),
        'initial-cluster': names.map((name) => `${name}=${peerUrl(name)}`).join(),
      });
      this.#members.set(info.name, { ...info, process, peerUrls: [peerUrl(info.name)] });
      process.start();
    }
    await Promise.all([...this.#members.values()].map((member) => this.#ready(member)));
    return infos;
  }

  /** A leader that is cut off keeps its title for a while; only the true one can serve a linearizable read. */
  async leader(): Promise<string> {
    const leads = async (member: Member) => /^etcd_server_is_leader 1/m.test(await ask(member, '/metrics'));
    const name = await poll(async () => {
      const candidates = this.#running().filter((member) => this.#reachesQuorum(member));
      for (const member of candidates) {
        if ((await leads(member)) && (await reads(member)) && (await leads(member))) return member.name;
      }
      return undefined;
    });
    if (name !== undefined) return name;
    throw new Error(
      `no leader within a minute: ${this.#describe()}. A leader needs a majority: restart(), resume() or heal()`,
    );
  }

  get endpoints(): string[] {
    return [...this.#members.values()].map(({ endpoint }) => endpoint);
  }

  process(name: string): KeptProcess {
    return this.#members.get(name)!.process;
  }

  async resume(name: string): Promise<void> {
    await this.faults.resume(name);
    await Promise.all(this.#running().map((member) => this.#ready(member)));
  }

  async restart(name: string): Promise<void> {
    const member = this.#members.get(name)!;
    await member.process.kill();
    member.process.start();
    await this.faults.send();
    await Promise.all([...new Set([member, ...this.#running()])].map((member) => this.#ready(member)));
  }

  async heal(): Promise<void> {
    await this.faults.heal({ resumes: false });
    await Promise.all(this.#running().map((member) => this.#ready(member)));
  }

  /** Waits until the member serves. Without a quorum or behind a cut it may never, and only has to listen. */
  #ready(member: Member): Promise<void> {
    return member.process.ready(() =>
      this.#cutFrom(member).length === 0 && this.#reachesQuorum(member)
        ? member.process.serves && reads(member)
        : listens(member),
    );
  }

  #running(): Member[] {
    return [...this.#members.values()].filter(({ name, process }) => process.isRunning && !this.faults.isPaused(name));
  }

  #cutFrom({ name }: Member): string[] {
    return [...this.#members.keys()].filter((other) => this.faults.isCut(name, other));
  }

  #reachesQuorum(member: Member): boolean {
    const reached = this.#running().filter(({ name }) => !this.faults.isCut(member.name, name));
    return reached.length >= majority(this.#members.size);
  }

  #describe(): string {
    const state = (member: Member) => {
      if (!member.process.isRunning) return 'is down';
      if (this.faults.isPaused(member.name)) return 'is paused';
      const cuts = this.#cutFrom(member);
      return cuts.length === 0 ? 'runs' : `is cut from ${cuts.join(' and ')}`;
    };
    return [...this.#members.values()].map((member) => `${member.name} ${state(member)}`).join(', ');
  }
}

function urlOf(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** @returns the body of a successful answer, else '' */
function ask({ endpoint }: Member, path: string): Promise<string> {
  return new Promise<string>((resolve, reject) => {
    const request = get(endpoint + path, { agent: false, timeout: PROBE_MS }, (response) =>
      resolve(text(response).then((body) => (response.statusCode === 200 ? body : ''))),
    );
    request.on('error', reject).on('timeout', () => request.destroy());
  }).catch(() => '');
}

async function reads(member: Member): Promise<boolean> {
  return (await ask(member, '/readyz/linearizable_read')) !== '';
}

function listens({ endpoint }: Member): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect(Number(new URL(endpoint).port), '127.0.0.1', () => {
      socket.destroy();
      resolve(true);
    }).on('error', () => resolve(false));
  });
}
