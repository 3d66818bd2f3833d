import { expect, it } from 'vitest';
import { KeyPrefix } from '../../../../src/kube/apiserver/registry/key-prefix.js';

it('a scope with namespace and name covers exactly one key', () => {
  const secrets = new KeyPrefix('/registry', 'secrets', true);
  expect(secrets.scope('a', 's')).toEqual({ start: '/registry/secrets/a/s', end: '/registry/secrets/a/s\0' });
  expect(secrets.scope('a')).toEqual({ start: '/registry/secrets/a/', end: '/registry/secrets/a0' });
  expect(secrets.scope('', 's')).toEqual({ start: '/registry/secrets/', end: '/registry/secrets0' });
  const nodes = new KeyPrefix('/registry', 'minions', false);
  expect(nodes.scope('', 'n')).toEqual({ start: '/registry/minions/n', end: '/registry/minions/n\0' });
});
