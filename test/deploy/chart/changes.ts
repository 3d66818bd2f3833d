/** Draws values of the chart, and changes of several values at once. */

import { dirname, join } from 'node:path';
import type { Rng } from '../../../src/base/util/rng.js';
import { findProgram } from '../../support/programs/binaries.js';

/** The titles of the tests have the seed, and KEEL_FC_SEED repeats it. Only test:all draws a new one. */
export const SEED = Number(
  process.env.KEEL_FC_SEED || (process.env.KEEL_TEST_ALL === '1' ? Date.now() % 1_000_000 : 1),
);

/** Returns the built tree of the last release. */
export const releasedTree = (): string => join(dirname(findProgram('keel-previous') as string), '..');
export const releasedChart = (): string => join(releasedTree(), 'deploy/helm/keel');

export type Values = Record<string, any>;
/** Each row has the choices for one feature. The first one is the most usual. */
export type Features = Readonly<Record<string, readonly Values[]>>;
/** The index of the choice for each feature. */
export type Choices = Readonly<Record<string, number>>;

/** The values of the manual, for the files of deploy/certificates.sh. */
export const CLIENT_TLS = {
  secureTransport: true,
  existingSecret: 'keel-tls',
  certFilename: 'tls.crt',
  certKeyFilename: 'tls.key',
};
export const PEER_TLS = { ...CLIENT_TLS, enableAuthentication: true, allowedCommonName: 'keel-member' };
/** The variable with which `auth.peer.useAutoTLS` gives each member a self-signed certificate. */
export const SELF_SIGNED = { name: 'ETCD_PEER_AUTO_TLS', value: 'true' };

/** Every change among these choices has to work, also without the chart's checks. */
export const CHANGEABLE: Features = {
  size: [1, 3, 2, 5].map((replicaCount) => ({ replicaCount })),
  peerTls: [{ secureTransport: false }, PEER_TLS].map((peer) => ({ auth: { peer } })),
  clientTls: [{}, { auth: { client: CLIENT_TLS } }],
  image: ['local', 'local-next'].map((tag) => ({ keelImage: { tag } })),
  memory: ['512Mi', '384Mi'].map((memory) => ({ resources: { limits: { memory } } })),
  // Helm needs seconds to make an RSA key.
  tokens: [{ type: 'simple' }, { privateKey: { existingSecret: 'keel-jwt' } }].map((token) => ({ auth: { token } })),
  labels: [{}, { podLabels: { team: 'shop' }, commonAnnotations: { owner: 'shop' } }],
  compaction: [{}, { autoCompactionMode: 'revision', autoCompactionRetention: 1000 }],
  policy: [false, true].map((enabled) => ({ networkPolicy: { enabled } })),
  budget: [{}, { pdb: { create: false } }],
};

export function drawChoices(rng: Rng, features: Features): Choices {
  return Object.fromEntries(Object.entries(features).map(([name, row]) => [name, rng.below(row.length)]));
}

/** Gives three features another choice. The size and the peers' TLS often change besides, since they meet in the members. */
export function drawChange(rng: Rng, features: Features, before: Choices): Choices {
  const names = rng.shuffle(Object.keys(features)).slice(0, 3);
  if (rng.chance(3, 4)) names.push('size');
  if (rng.chance(1, 2)) names.push('peerTls');
  const another = (name: string): number =>
    rng.pick([...features[name]!.keys()].filter((index) => index !== before[name]));
  return { ...before, ...Object.fromEntries(names.map((name) => [name, another(name)])) };
}

export function valuesOf(features: Features, choices: Choices): Values {
  return Object.entries(features).reduce((values, [name, row]) => merged(values, row[choices[name] ?? 0]!), {});
}

export function merged(base: Values, more: Values): Values {
  const entries = Object.entries(more).map(([key, value]) => [
    key,
    value?.constructor === Object ? merged(base[key] ?? {}, value) : value,
  ]);
  return { ...base, ...Object.fromEntries(entries) };
}
