import { KeelClient } from '../../../src/client/index.js';
import { GoClient } from '../clients/go-client.js';
import { Cluster } from '../servers/cluster.js';
import { sleep } from '../servers/member-process.js';
import { until } from '../time/until.js';
import type { Round } from './layouts.js';
import type { Outcome } from './program.js';
import { Program, WORK_MS } from './program.js';
import { startRoute } from './proxies.js';

/** A member counts as cut off by then. */
const SETTLE_MS = 5000;
const ROOT = { user: 'root', password: 'secret' };

export interface Programs {
  /** The path that `buildGoClient` has returned. */
  readonly goClient: string;
  /** Another build of Keel. */
  readonly keel?: string | undefined;
}

/** One of the judge's two clusters, with the programs and proxies of the current round. */
export class Side {
  readonly #cluster: Cluster;
  readonly #goClient: string;
  readonly #admin: KeelClient;
  readonly #children: { close(): void }[] = [];
  #programs: Program[] = [];
  #keys = 0;
  #hasPassword = false;

  private constructor(cluster: Cluster, goClient: string) {
    this.#cluster = cluster;
    this.#goClient = goClient;
    const auth = { name: ROOT.user, password: ROOT.password };
    this.#admin = new KeelClient({ endpoints: cluster.member('m3').endpoint, requestTimeoutMs: 60_000, auth });
  }

  static async start(hasFailover: boolean, { goClient, keel }: Programs): Promise<Side> {
    const keelFlags = [`--client-failover=${hasFailover}`, '--bcrypt-cost=4'];
    const cluster = await Cluster.start({ program: keel, peerProxies: true, electionMs: 1000, keelFlags });
    for (const [name, { memberId }] of await cluster.statuses(30_000)) cluster.net!.introduce(name, memberId);
    const side = new Side(cluster, goClient);
    await side.#admin.auth.userAdd(ROOT.user, ROOT.password);
    await side.#admin.auth.userGrantRole(ROOT.user, 'root');
    return side;
  }

  /** Replaces the programs and proxies by those of this round. */
  async prepare({ password, layouts }: Round): Promise<void> {
    for (const child of this.#children.splice(0)) child.close();
    if (password !== this.#hasPassword) await this.#admin.auth[password ? 'enable' : 'disable']();
    this.#hasPassword = password;
    this.#programs = await Promise.all(
      layouts.map(async (layout) => {
        const key = `program-${this.#keys++}`;
        await this.#put(key, 'first');
        const route = await startRoute(this.#cluster, layout);
        const client = new GoClient(this.#goClient, route.endpoints, password ? ROOT : {});
        this.#children.push(route, client);
        const program = new Program(client, key, layout.work);
        await program.prepare();
        return program;
      }),
    );
  }

  /** Plays the round's fault. @returns the outcome of each layout */
  async play({ cut }: Round): Promise<Outcome[]> {
    const { names, net } = this.#cluster;
    for (const name of cut) for (const other of names) if (other !== name) net!.hold(name, other);
    await sleep(SETTLE_MS);
    const ended = sleep(WORK_MS).then(async () => {
      net!.heal();
      await Promise.all(this.#programs.map(({ key }) => this.#put(key, 'last')));
    });
    return Promise.all(this.#programs.map((program) => program.work(ended)));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const child of this.#children) child.close();
    await this.#admin.close();
    await this.#cluster.dispose();
  }

  #put(key: string, value: string): Promise<unknown> {
    return until(() => this.#admin.kv.put(key, value).catch(() => false), `a put of ${key}`);
  }
}
