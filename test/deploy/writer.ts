/** A client in a pod that writes through a Service, and tells which of its writes were acknowledged. */
import { expect } from 'vitest';
import type { HostCluster } from '../kube/support/hosts/host-cluster.js';
import { PATIENT } from '../kube/support/hosts/host-cluster.js';
import { untilPasses } from '../support/time/until.js';
import { jsonFile } from './kubelets.js';

/** Puts one key after the other, each until it is acknowledged, and prints the key and the time. */
const PROGRAM = `
import { existsSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { KeelClient } from '/usr/local/lib/keel/dist/client/index.js';
const [ca, cert, key] = ['ca.crt', 'client.crt', 'client.key'].map((name) => '/client/' + name);
const tls = existsSync(ca) && { tls: { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) } };
const { endpoints, auth, pauseMs } = JSON.parse(process.argv[1]);
const clients = endpoints.map((url) => new KeelClient({ endpoints: [url], auth, ...(!url.startsWith('http:') && tls) }));
for (let n = 0; ; await sleep(pauseMs)) {
  await clients[0].put('written/' + n, '', { signal: AbortSignal.timeout(3000) }).then(
    () => console.log('acknowledged', 'written/' + n++, Date.now()),
    (err) => {
      console.log('failed', 'written/' + n, Date.now(), err.message);
      clients.push(clients.shift());
    },
  );
}`;

export class Writer {
  readonly #cluster: HostCluster;
  readonly #namespace: string;

  constructor(cluster: HostCluster, namespace: string) {
    this.#cluster = cluster;
    this.#namespace = namespace;
  }

  /**
   * The client takes its certificates from the Secret `client`, if there is one.
   * @param endpoints URLs that are separated by commas. After a failure the writer tries the next one.
   * @param password that of root
   */
  async start(endpoints: string, password?: string, pauseMs = 100): Promise<void> {
    const options = { endpoints: endpoints.split(','), auth: password && { name: 'root', password }, pauseMs };
    const container = {
      name: 'writer',
      image: 'keel:local',
      command: ['node', '--input-type=module', '--eval', PROGRAM, JSON.stringify(options)],
      volumeMounts: [{ name: 'client', mountPath: '/client' }],
    };
    const spec = {
      restartPolicy: 'Never',
      terminationGracePeriodSeconds: 0,
      volumes: [{ name: 'client', secret: { secretName: 'client', optional: true } }],
      containers: [container],
    };
    const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'writer', namespace: this.#namespace }, spec };
    await this.#cluster.kubectl(`create -f ${jsonFile(this.#cluster, pod)}`);
    await this.expectProgress();
  }

  /** Waits until some more writes have been acknowledged. */
  async expectProgress(): Promise<void> {
    const now = Date.now();
    const later = async () => (await this.acknowledged()).filter(({ time }) => time > now);
    await untilPasses(async () => expect((await later()).length).toBeGreaterThan(5), { ...PATIENT, interval: 5000 });
  }

  async acknowledged(): Promise<{ key: string; time: number }[]> {
    const log = await this.#cluster.kubectl(`-n ${this.#namespace} logs writer`);
    return [...log.matchAll(/^acknowledged (\S+) (\d{13})$/gm)].map(([, key, time]) => ({
      key: key!,
      time: Number(time),
    }));
  }

  /** Describes the writes since a time. */
  async summary(since: number): Promise<string> {
    const times = (await this.acknowledged()).map(({ time }) => time).filter((time) => time > since);
    const pause = Math.max(...times.map((time, i) => time - (times[i - 1] ?? since)));
    return `${times.length} puts acknowledged in ${Math.round((Date.now() - since) / 1000)} s, longest pause ${pause} ms`;
  }
}
