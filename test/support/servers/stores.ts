import { afterAll, beforeAll, describe, vi } from 'vitest';
import type { StoreKind } from '../programs/binaries.js';
import { findProgram, missing } from '../programs/binaries.js';
import { needs, skipFor } from '../vitest/tiers.js';

/** The stores that tests of the client and of keelctl run against: KEEL_CLIENT_STORES, a comma list; default both. */
export function storesNamed(): StoreKind[] {
  return (process.env.KEEL_CLIENT_STORES ?? 'etcd,keel').split(',') as StoreKind[];
}

/** Declares a suite each for Keel, the real etcd and etcd 3.7. */
export function describeStores(name: string, body: (kind: StoreKind) => void): void {
  for (const kind of storesNamed()) {
    describe(`${name} (${kind})`, kind === 'etcd' ? needs('etcd') : skipFor(missing(kind)), () => body(kind));
    if (kind === 'etcd') describeNewestEtcd(name, () => body(kind));
  }
}

/** A suite in which etcd, etcdctl and etcdutl are those of 3.7. */
export function describeNewestEtcd(name: string, body: () => void): void {
  describe(`${name} (etcd 3.7)`, needs('etcd-3.7'), () => {
    beforeAll(() => void vi.stubEnv('KEEL_TEST_ETCD_BIN', findProgram('etcd-3.7')));
    afterAll(() => void vi.unstubAllEnvs());
    body();
  });
}
