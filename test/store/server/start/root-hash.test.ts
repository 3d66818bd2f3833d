import { expect, test } from 'vitest';
import { initialRootHash } from '../../../../src/store/server/start/root-password.js';
import { answered, heardFrom } from './fixed-facts.js';
import { Host } from './host.js';
import { answerWith, flagsOf, OWN } from './members.js';

const HASH = `$2a$04$${'a'.repeat(53)}`;

test.each([
  ['leaves the password to the founders that serve already', answerWith({}), null],
  ['sets the password beside a member of another cluster', answerWith({}, { clusterId: 'c1' }), HASH],
  ['sets the password beside a cluster that has the same ID, but other members', answerWith(null), HASH],
])('a founder %s', (_, response, hash) => {
  const host = new Host();
  host.node.disk.mounted.set('/password', Buffer.from(HASH));
  const flags = flagsOf({ initialRootPasswordFile: '/password' });
  expect(host.run(initialRootHash(host.env, flags, OWN, heardFrom([answered('c', response)])))).toBe(hash);
});
