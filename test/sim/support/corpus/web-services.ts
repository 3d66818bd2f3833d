/** Services whose handlers the test calls. */
import assert from 'node:assert/strict';
import { scrypt } from 'node:crypto';
import { createWriteStream, readFile, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import type { Program } from './parts.js';
import { callReplicas, library } from './parts.js';

const read = promisify(readFile);
const hash = promisify<string, string, number, object, Buffer>(scrypt);

/** The broken twin gives no fencing token to its database. */
export const fastifyPoints: Program = (dir) => {
  const [fastify, pino] = ['fastify', 'pino'].map(library);
  const loggerInstance = pino(pino.destination({ dest: join(dir, 'log'), sync: false }));
  return {
    async run(sim, isCorrect) {
      const row = { points: 0, token: 0 };
      let added = 0;
      const query = async (token: number, points?: number) => {
        await sleep(10);
        if (isCorrect && token < row.token) throw new Error('the token is stale');
        return Object.assign(row, { token, points: points ?? row.points }).points;
      };
      const add = async ({ token }: { token: number }) => {
        await query(token, (await query(token)) + 1);
        return ++added;
      };
      const done = await callReplicas(sim, async (client) => {
        const app = fastify({ loggerInstance }).post('/points', () => client.withLock('lock', add, { ttl: 5 }));
        await app.ready();
        return () => app.inject({ method: 'POST', url: '/points' });
      });
      assert.equal(row.points, added, 'points are lost');
      return done;
    },
  };
};

/** The broken twin writes its list of users without a guard. */
export const expressSignUp: Program = (dir) => {
  const [express, inject] = ['express', 'light-my-request'].map(library);
  const log = createWriteStream(join(dir, 'log'));
  writeFileSync(join(dir, 'config.json'), '{"N":16}');
  return {
    async run(sim, isCorrect) {
      let stored = 0;
      const done = await callReplicas(sim, async (client) => {
        const config = JSON.parse(await read(join(dir, 'config.json'), 'utf8'));
        const signUp = (password: string) =>
          client.withLock(
            'lock',
            async (lock) => {
              const users = (await client.json<string[]>().get('users')) ?? [];
              users.push((await hash(password, 'salt', 16, config)).toString('hex'));
              await client.put('users', JSON.stringify(users), isCorrect ? { guard: lock.guard() } : {});
              stored++;
            },
            { ttl: 5 },
          );
        const app = express().use(express.json());
        app.post(
          '/users',
          async (request: { body: { password: string } }, response: { sendStatus(status: number): void }) => {
            log.write('POST /users\n');
            response.sendStatus(
              await signUp(request.body.password).then(
                () => 200,
                () => 503,
              ),
            );
          },
        );
        const post = () => inject(app, { method: 'POST', url: '/users', payload: { password: 'secret' } });
        // A stale write does harm only if another replica still has users to add.
        return () => post().then(post).then(post);
      });
      await sim.heal();
      assert(((await sim.client.json<string[]>().get('users')) ?? []).length >= stored, 'a user is lost');
      return done;
    },
    close: () => new Promise((done) => log.end(done)),
  };
};
