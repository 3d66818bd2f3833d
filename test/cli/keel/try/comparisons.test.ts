import { afterEach, expect, onTestFinished, test } from 'vitest';
import { KeelClient } from '../../../../src/client/index.js';
import { Comparisons } from '../../../../src/tools/trial/comparisons.js';
import { Etcd } from '../../../../src/tools/trial/etcd.js';
import { Guard } from '../../../../src/tools/trial/guard.js';
import { Members } from '../../../support/servers/members.js';

const members = new Members();
afterEach(() => members.dispose());

test('a comparison with a learner that has stopped, as after its removal, is no failure of the learner', async () => {
  const [reference, learner] = await Promise.all([members.start({}, 'reference'), members.start({}, 'learner')]);
  await Promise.all([reference.ready, learner.ready]);
  const endpoints = reference.clientUrls;
  const client = new KeelClient({ endpoints });
  onTestFinished(() => client.close());
  const etcd = new Etcd(client, endpoints, { endpoints });
  const comparisons = new Comparisons(etcd, learner.member, new Guard(etcd, 2 ** 30, 60_000));
  const compareOnce = () => comparisons.run(0, AbortSignal.abort(), () => {});

  await compareOnce();
  await learner.stop();
  await compareOnce();

  expect(comparisons.counts).toEqual({ equal: 1, different: 0, incomparable: 1 });
  expect(comparisons.failure).toBeNull();
});
