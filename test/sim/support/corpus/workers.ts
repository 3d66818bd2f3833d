/** Services that work through jobs in the store. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { createWriteStream } from 'node:fs';
import { mkdtemp, open, readdir, rename } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGzip } from 'node:zlib';
import type { KeelClient } from '../../../../src/client/index.js';
import type { Program } from './parts.js';
import { JOBS, library, untilDone } from './parts.js';

/** Nothing listens here, in case a stand-in lets a request pass. */
const BANK = 'http://127.0.0.1:2';

async function addJobs(client: KeelClient): Promise<void> {
  for (let i = 0; i < JOBS; i++) await client.put(`jobs/${i}`, '');
}

async function jobsOf(client: KeelClient): Promise<string[]> {
  return (await client.get('jobs/', { prefix: true })).kvs.map(({ key }) => `${key}`);
}

/** Replaces the bank, and returns the function that undoes that. */
type StandIn = (charge: (id: string) => Promise<string>) => () => unknown;

export const stub: StandIn = (charge) => {
  const real = fetch;
  globalThis.fetch = async (_, init) => new Response(await charge(`${init?.body}`));
  return () => (globalThis.fetch = real);
};

/** msw 3 makes sockets in memory, and needs Node 22. msw 2 replaces `fetch`. */
export const msw: StandIn = (charge) => {
  const name = process.version.startsWith('v20.') ? 'msw-2' : 'msw';
  const respond = async ({ request }: { request: Request }) => new Response(await charge(await request.text()));
  const server = library(`${name}/node`).setupServer(library(name).http.post(`${BANK}/charges`, respond));
  server.listen();
  return () => server.close();
};

export const mockAgent: StandIn = (charge) => {
  const { MockAgent, getGlobalDispatcher, setGlobalDispatcher } = library('undici');
  const [real, agent] = [getGlobalDispatcher(), new MockAgent()];
  agent.disableNetConnect();
  agent
    .get(BANK)
    .intercept({ path: '/charges', method: 'POST' })
    .reply(200, ({ body }: { body: string }) => charge(body))
    .persist();
  setGlobalDispatcher(agent);
  return () => setGlobalDispatcher(real);
};

/** The broken twin sends a new idempotency key with each attempt. One more request is still pending when the run ends. */
export const nestPayments =
  (standIn: StandIn): Program =>
  () => {
    const [{ Module }, { NestFactory }] = ['@nestjs/common', '@nestjs/core'].map(library);
    const charges = new Set<string>();
    const close = standIn(async (id) => {
      await sleep(id === 'poll' ? 2000 : 20);
      if (id !== 'poll') charges.add(id);
      return 'paid';
    });
    const post = async (body: string) => (await fetch(`${BANK}/charges`, { method: 'POST', body })).text();
    return {
      close,
      async run(sim, isCorrect) {
        charges.clear();
        await addJobs(sim.client);
        const main = async (client: KeelClient) => {
          const payments = {
            async onApplicationBootstrap() {
              for (const job of await jobsOf(client)) {
                await post(isCorrect ? job : randomUUID());
                await client.delete(job);
              }
              post('poll').catch(() => {});
            },
          };
          class App {}
          Module({ providers: [{ provide: 'payments', useValue: payments }] })(App);
          await NestFactory.createApplicationContext(App, { logger: false, abortOnError: false });
        };
        await sim.process('payments', ({ client }) => main(client).catch(() => process.exit(1)));
        await sleep(10);
        assert(charges.size <= JOBS, 'an order is charged twice');
        return charges.size;
      },
    };
  };

/** The broken twin deletes a job before its archive has its final name. */
export const archiver: Program = (parent) => ({
  async run(sim, isCorrect) {
    const dir = await mkdtemp(join(parent, 'run-'));
    await addJobs(sim.client);
    await sim.process('archiver', async ({ client }) => {
      const { nameOf } = await import('./archive-name.js');
      const draft = join(dir, 'draft');
      for (const job of await untilDone(() => jobsOf(client))) {
        await pipeline([job], createGzip(), createWriteStream(draft));
        const handle = await open(draft, 'r+');
        await handle.chmod(0o600).finally(() => handle.close());
        if (!isCorrect) await untilDone(() => client.delete(job));
        await rename(draft, join(dir, await nameOf(job)));
        if (isCorrect) await untilDone(() => client.delete(job));
      }
    });
    const archives = (await readdir(dir)).filter((name) => name.endsWith('.gz'));
    assert.equal(archives.length, JOBS, 'an archive is lost');
    return archives.length;
  },
});
