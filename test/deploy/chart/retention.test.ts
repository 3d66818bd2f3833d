// @module-tag extended
/** How much history a release keeps if its values name no retention. Helm looks objects up in Keel's own Kubernetes API. */
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { TestKube } from '../../../src/testing/index.js';
import { startTestKube } from '../../../src/testing/index.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';
import type { Values } from './changes.js';
import { releasedChart } from './changes.js';
import { CHART, ETCD_CHART, helm, kubectl } from './helm.js';

const BASE = { replicaCount: 3, auth: { token: { type: 'simple' }, peer: { secureTransport: false } } };
const BITNAMI = { password: 'old', jwtKey: 'key', selectByComponent: true, removeMemberOnContainerTermination: false };
const CLAIM = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '8Gi' } } };

let kube: TestKube;

/** Makes a namespace for the release `app`. */
async function releaseIn(namespace: string) {
  const run = (args: string[], input?: object) =>
    kubectl([`--namespace=${namespace}`, ...args], kube.kubeconfig, JSON.stringify(input));
  const call = (args: string[], values?: Values) =>
    helm([`--namespace=${namespace}`, ...args], values, kube.kubeconfig);
  const create = (kind: string, name: string, spec?: object) =>
    run(['create', '--filename=-'], { apiVersion: 'v1', kind, metadata: { name }, spec });
  await create('Namespace', namespace);
  return {
    helm: call,
    addVolume: () => create('PersistentVolumeClaim', 'data-app-etcd-0', CLAIM),

    /** Installs or upgrades the release. @returns the retention that its members get */
    async upgrade(values: Values = {}, chart = CHART): Promise<string> {
      await call(['upgrade', '--install', 'app', chart], { ...BASE, ...values });
      const objects = await run(['get', 'statefulset/app-etcd', 'configmap/app-etcd-defaults', '--output=json']);
      const [set, defaults] = JSON.parse(objects).items;
      const settings = set.spec.template.spec.containers[0].env.map(({ name, value }: any) => [name, value]);
      const env = { ...defaults.data, ...Object.fromEntries(settings) };
      return env.ETCD_ADAPTIVE_COMPACTION ? 'adaptive' : env.ETCD_AUTO_COMPACTION_RETENTION;
    },
  };
}

describe('the default retention of the Helm chart', {
  ...needsSystem('posix'),
  ...needs('helm', 'kubectl', 'keel-previous'),
  timeout: 300_000,
}, () => {
  beforeAll(async () => {
    kube = await startTestKube({ flags: { controllers: 'serviceaccount-controller' } });
  }, 300_000);

  afterAll(() => kube?.stop());

  test("a release of Bitnami's chart keeps all history through upgrades and a reinstall, until it is given a retention", async () => {
    const release = await releaseIn('bitnami');
    await release.helm(['install', 'app', ETCD_CHART], BITNAMI);
    await release.addVolume();
    expect([await release.upgrade(), await release.upgrade()]).toEqual(['0', '0']);
    await release.helm(['uninstall', 'app']);
    expect(await release.upgrade()).toBe('0');
    expect(await release.upgrade({ autoCompactionRetention: 'adaptive' })).toBe('adaptive');
  });

  test('an installation on volumes of unknown origin keeps all history', async () => {
    const release = await releaseIn('unknown');
    await release.addVolume();
    expect(await release.upgrade()).toBe('0');
  });

  test("a release of Keel's last chart stays adaptive through an upgrade and a reinstall", async () => {
    const release = await releaseIn('keel');
    await release.upgrade({}, releasedChart());
    await release.addVolume();
    expect(await release.upgrade()).toBe('adaptive');
    await release.helm(['uninstall', 'app']);
    expect(await release.upgrade()).toBe('adaptive');
  });

  test('helm template asks for a retention if the values name an image of etcd', async () => {
    const values = { image: { repository: 'bitnamilegacy/etcd' }, networkPolicy: { enabled: true } };
    await expect(helm(['template', 'app', CHART], values)).rejects.toThrow('Set autoCompactionRetention');
    await helm(['template', 'app', CHART], { ...values, autoCompactionRetention: 0 });
  });
});
