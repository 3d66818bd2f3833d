import { expect, test } from 'vitest';
import { Election, GrpcCode, Session } from '../../../src/client/index.js';
import { DENIED, duringAnswer, fails, OVERLOADED, passes } from '../concurrency/line.js';
import type { World } from '../concurrency/world.js';
import { errorOf, simulated, track } from '../concurrency/world.js';

const NOT_LEADER = {
  code: 'ERR_ELECTION_NOT_LEADER',
  message: 'election: not leader',
  grpcCode: GrpcCode.FAILED_PRECONDITION,
};

async function candidate(world: World) {
  const program = await world.session();
  return { ...program, election: new Election(program.session, 'a') };
}

async function leader(world: World) {
  const program = await candidate(world);
  await program.election.campaign('ann');
  program.line.takeCalls();
  return program;
}

test(
  'the oldest candidate leads, and the next one when it resigns',
  simulated(async (world) => {
    const [bob, ann] = [await candidate(world), await leader(world)];
    const campaign = track(bob.election.campaign('bob'));
    await world.sleep();
    expect([campaign.state, `${(await bob.election.leader())?.value}`]).toEqual(['waits', 'ann']);
    await ann.election.resign();
    await ann.election.resign();
    await world.sleep();
    expect([campaign.state, `${(await ann.election.leader())?.value}`]).toEqual(['resolved', 'bob']);
    await bob.election.resign();
    expect(await bob.election.leader()).toBeUndefined();
  }),
);

test.each(['proclaim', 'campaign'] as const)(
  '%s changes the value of a leader, whose key keeps its age and its lease',
  simulated(async (world, change: 'proclaim' | 'campaign') => {
    const { election, session } = await leader(world);
    const { createRevision } = (await election.leader())!;
    await election[change]('new');
    expect(await election.leader()).toMatchObject({ value: Buffer.from('new'), createRevision, lease: session.lease });
  }),
);

test(
  'proclaim fails without a request before a campaign, after a withdrawn one and after resign',
  simulated(async (world) => {
    const [ann, bob] = [await leader(world), await candidate(world)];
    const expectRefusal = async ({ election, line }: typeof ann) => {
      line.takeCalls();
      expect(await errorOf(election.proclaim('new'))).toMatchObject(NOT_LEADER);
      expect(line.takeCalls()).toEqual([]);
    };
    await expectRefusal(bob);
    const enough = new AbortController();
    const refusal = errorOf(bob.election.campaign('bob', { signal: enough.signal }));
    await world.sleep();
    enough.abort();
    expect([(await refusal).code, await world.queue('a')]).toEqual(['ERR_CANCELED', ['ann']]);
    await expectRefusal(bob);
    await ann.election.resign();
    await expectRefusal(ann);
  }),
);

test(
  'a leader whose key was deleted cannot proclaim, even if it cannot resign, and its session can campaign again',
  simulated(async (world) => {
    const { election, session, line } = await leader(world);
    await world.other.delete('a/', { prefix: true });
    line.next('Txn', passes, fails(OVERLOADED));
    expect(await errorOf(election.proclaim('new'))).toMatchObject(NOT_LEADER);
    expect(await world.queue('a')).toEqual([]);
    await new Election(session, 'a').campaign('again');
  }),
);

test(
  'a campaign of a leader whose key was deleted joins the queue anew',
  simulated(async (world) => {
    const { election } = await leader(world);
    await world.other.delete('a/', { prefix: true });
    await election.campaign('again');
    expect(await world.queue('a')).toEqual(['again']);
  }),
);

test(
  'a campaign of a leader reports any other failure to change the value, and the leader stays',
  simulated(async (world) => {
    const { election, line } = await leader(world);
    line.next('Txn', fails(DENIED));
    expect((await errorOf(election.campaign('new'))).code).toBe('ERR_PERMISSION_DENIED');
    expect(await world.queue('a')).toEqual(['ann']);
  }),
);

test(
  'a late refusal of proclaim does not end a leadership that has begun since',
  simulated(async (world) => {
    const { election, line } = await leader(world);
    await world.other.delete('a/', { prefix: true });
    const leadAgain = () => election.resign().then(() => election.campaign('again'));
    line.next('Txn', duringAnswer(leadAgain));
    expect(await errorOf(election.proclaim('new'))).toMatchObject(NOT_LEADER);
    expect(await world.queue('a')).toEqual(['again']);
  }),
);

test(
  'a second campaign of a waiting candidate waits too, and its withdrawal leaves the first in place',
  simulated(async (world) => {
    const [ann, { election }] = [await leader(world), await candidate(world)];
    const first = election.campaign('bob');
    await world.sleep();
    const enough = new AbortController();
    const second = track(election.campaign('twice', { signal: enough.signal }));
    await world.sleep();
    expect([second.state, await world.queue('a')]).toEqual(['waits', ['ann', 'bob']]);
    enough.abort();
    await ann.election.resign();
    await first;
    await election.proclaim('new');
    expect([second.state, await world.queue('a')]).toEqual(['ERR_CANCELED', ['new']]);
  }),
);

test(
  'a leader whose session has ended cannot campaign, and a new session on its lease leads with its own value',
  simulated(async (world) => {
    const { client, election, session } = await leader(world);
    session.orphan();
    expect((await errorOf(election.campaign('new'))).code).toBe('ERR_SESSION_EXPIRED');
    expect(await world.queue('a')).toEqual(['ann']);
    await new Election(await Session.open(client, { lease: session.lease }), 'a').campaign('heir');
    expect(await world.queue('a')).toEqual(['heir']);
  }),
);

test(
  'observe yields each leader and value, skips the times without a leader, and ends at its signal (L12)',
  simulated(async (world) => {
    const [ann, bob] = [await leader(world), await candidate(world)];
    const enough = new AbortController();
    const seen: string[] = [];
    const observed = (async () => {
      for await (const { value } of bob.election.observe({ signal: enough.signal })) seen.push(`${value}`);
    })();
    const steps = [() => ann.election.proclaim('new'), () => ann.election.resign(), () => bob.election.campaign('bob')];
    for (const step of [...steps, () => enough.abort()]) await world.sleep().then(step);
    await observed;
    expect(seen).toEqual(['ann', 'new', 'bob']);
  }),
);
