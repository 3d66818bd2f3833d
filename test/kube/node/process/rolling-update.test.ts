// @module-tag extended
import { Agent } from 'node:http';
import { expect, test } from 'vitest';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { describeKubectl } from '../../support/kubectl.js';
import { get } from '../network/backends.js';

/** Says which pod it is; asked to end, it tells each connection with its next answer, and goes when they have gone. */
const SERVER = `
const http = require('node:http');
let leaving = false;
const server = http.createServer({ keepAliveTimeout: 0 }, (request, answer) => {
  if (leaving) answer.setHeader('connection', 'close');
  answer.end(require('node:os').hostname());
}).listen(8080);
process.on('SIGTERM', () => {
  leaving = true;
  setInterval(() => server.getConnections((_, count) => count === 0 && process.exit()), 50);
});`;

const DEPLOYMENT = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: 'web' } },
    template: {
      metadata: { labels: { app: 'web' } },
      spec: {
        containers: [
          {
            name: 'web',
            image: 'node:20',
            args: ['-e', SERVER],
            ports: [{ name: 'http', containerPort: 8080 }],
            readinessProbe: { httpGet: { port: 'http' }, periodSeconds: 1 },
            livenessProbe: { httpGet: { port: 'http' }, timeoutSeconds: 10 },
            // The endpoint goes before the server does.
            lifecycle: { preStop: { exec: { command: ['sleep', '1'] } } },
          },
        ],
      },
    },
  },
};

const PERIOD_MS = 50;
const CLIENTS = 10;

/** 200 requests a second on kept connections. A connection that was refused is tried again, and nothing else. */
class Load {
  readonly failures: string[] = [];
  /** Names of pods, in order. */
  readonly answers: string[] = [];
  #done = false;
  readonly #agent = new Agent({ keepAlive: true, maxSockets: CLIENTS });
  readonly #clients: Promise<void>[];

  constructor(ip: string, port: number) {
    this.#clients = Array.from({ length: CLIENTS }, () => this.#run(ip, port));
  }

  async stop(): Promise<void> {
    this.#done = true;
    await Promise.all(this.#clients);
    this.#agent.destroy();
  }

  async #run(ip: string, port: number): Promise<void> {
    while (!this.#done) {
      const next = new Promise((resolve) => setTimeout(resolve, PERIOD_MS));
      try {
        this.answers.push(await get(this.#agent, ip, port));
      } catch (err) {
        if ((err as NodeJS.ErrnoException).code !== 'ECONNREFUSED') this.failures.push(String(err));
      }
      await next;
    }
  }
}

takeAddresses('127.102.0.0');

describeKubectl(
  'a rolling update of real servers',
  (kubectl) => {
    test('a rolling update loses no request', async () => {
      const k = kubectl();
      const pods = async (): Promise<string[]> =>
        (await k.json('get pods -l app=web')).items.map((pod: any) => pod.metadata.name);
      await k.run('apply -f -', { stdin: JSON.stringify(DEPLOYMENT) });
      await k.run('expose deployment web --port=80 --target-port=http');
      await k.run('rollout status deployment/web --timeout=100s');
      const old = await pods();
      const load = new Load(await k.field('service/web', 'spec.clusterIP'), 80);
      await k.run('set image deployment/web web=node:22');
      await k.run('rollout status deployment/web --timeout=100s');
      while ((await pods()).some((name) => old.includes(name)))
        await new Promise((resolve) => setTimeout(resolve, 100));
      await load.stop();
      expect(load.failures).toEqual([]);
      expect(old).toContain(load.answers[0]);
      expect(await pods()).toContain(load.answers.at(-1));
    });
  },
  {
    node: 'process',
    nodeName: 'here',
    controllers: ['*'],
    serviceCidr: '127.102.0.0/16',
    clusterCidr: '127.202.0.0/16',
  },
);
