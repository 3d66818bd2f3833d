/** Lets a release write each form of stored data that it has. */
import { readdirSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { generateX25519Identity, identityToRecipient } from 'age-encryption';
import { until, untilPasses } from '../time/until.js';
import type { Frozen } from './fixtures.js';
import type { Etcdctl, Site } from './stored-forms.js';
import {
  CLUSTER_PORTS,
  callKube,
  contentOf,
  HOST,
  inShop,
  KUBE_TOKEN,
  kubeObjects,
  onCluster,
  onMember,
  run,
  startCluster,
  startKube,
  startMember,
} from './stored-forms.js';

export async function freeze(site: Site): Promise<void> {
  const forms = { ...(await freezeMember(site)), cluster: await freezeCluster(site), kube: await freezeKube(site) };
  if ((await run(site, '--help')).includes('keel init')) {
    await run(site, 'init prod a=10.0.0.1 --user shop --backup-url s3://bucket/prod');
    await run(site, 'init prod b=10.0.0.2');
  }
  // The text logs of LevelDB and of a local cluster are no data.
  for (const name of readdirSync(site.dir, { recursive: true, encoding: 'utf8' })) {
    if (/\/(LOG|LOG\.old|cluster\.run\.log)$/.test(name)) rmSync(join(site.dir, name));
  }
  const frozen: Frozen = { at: Date.now(), ...forms };
  writeFileSync(join(site.dir, 'frozen.json'), JSON.stringify(frozen, null, 2));
}

/** Writes some of everything that a store holds, up to revision 7. */
async function fill(etcdctl: Etcdctl): Promise<void> {
  const lease = (await etcdctl('lease grant 3600')).split(' ')[1];
  const users = ['user add root:secret', 'user grant-role root root', 'user add ann:pw'];
  const roles = ['role add app', 'role grant-permission app read a z', 'user grant-role ann app', 'auth enable'];
  const keys = [
    'put a 1',
    'put a 2',
    'compact 3 --physical',
    'put gone 1',
    'del gone',
    `put leased 1 --lease=${lease}`,
  ];
  for (const line of [...users, ...roles, ...keys]) await etcdctl(line);
  // A value of this size is kept outside of LevelDB.
  await etcdctl('put large', Array.from({ length: 2000 }, (_, i) => i % 100).join());
}

async function freezeMember(site: Site): Promise<Pick<Frozen, 'data' | 'saved'>> {
  const help = await run(site, 'server --help');
  const hasBackup = help.includes('--backup-url');
  const url = `file://${site.dir}/backup`;
  const flags = hasBackup ? [`--backup-url=${url}`] : [];
  if (help.includes('--backup-encrypt-to')) {
    const identity = await generateX25519Identity();
    writeFileSync(join(site.dir, 'backup.key'), `${identity}\n`);
    flags.push(`--backup-encrypt-to=${await identityToRecipient(identity)}`);
  }
  const backedUp = async (revision: number): Promise<void> => {
    const metrics = async () => (await fetch(`http://${HOST}:2379/metrics`)).text();
    if (hasBackup)
      await until(
        async () => (await metrics()).includes(`\nkeel_backup_revision ${revision}\n`),
        undefined,
        undefined,
        200,
      );
  };
  await using first = await startMember(site, 'data', ...flags);
  await backedUp(1);
  await fill(onMember);
  await backedUp(7);
  // A clean stop moves these writes into the store, and the kill leaves the next one in the log.
  await first.stop('SIGTERM');
  await using second = await startMember(site, 'data', ...flags);
  const saved = await contentOf(onMember);
  await onMember(`snapshot save ${join(site.dir, 'snapshot.db')}`);
  await onMember('put last 1');
  const data = await contentOf(onMember);
  await second.stop('SIGKILL');
  return { data, saved };
}

async function freezeCluster(site: Site): Promise<Frozen['cluster']> {
  const members = CLUSTER_PORTS.map(({ client, peer }, i) => ({
    name: `infra${i + 1}`,
    listenClientUrls: `http://${HOST}:${client}`,
    listenPeerUrls: `http://${HOST}:${peer}`,
  }));
  const config = { dataDir: 'local', members, flags: { 'bcrypt-cost': 4 } };
  writeFileSync(join(site.dir, 'cluster.config.json'), JSON.stringify(config, null, 2));
  await using _ = await startCluster(site, '--tls');
  await fill(onCluster(site));
  return await contentOf(onCluster(site));
}

const SELECTOR = { app: 'web' };
const OBJECTS: readonly (readonly [path: string, object: object])[] = [
  [inShop('v1', 'configmaps'), { data: { greeting: 'grüß dich' }, binaryData: { bytes: 'AP8=' } }],
  [inShop('v1', 'secrets'), { stringData: { password: 'secret' } }],
  [inShop('v1', 'services'), { spec: { selector: SELECTOR, ports: [{ port: 80 }] } }],
  [
    inShop('v1', 'persistentvolumeclaims'),
    { spec: { storageClassName: 'none', accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } } },
  ],
  [
    inShop('rbac.authorization.k8s.io/v1', 'roles'),
    { rules: [{ apiGroups: [''], resources: ['pods'], verbs: ['get'] }] },
  ],
  [
    inShop('apps/v1', 'deployments'),
    {
      spec: {
        selector: { matchLabels: SELECTOR },
        template: { metadata: { labels: SELECTOR }, spec: { containers: [{ name: 'web', image: 'web' }] } },
      },
    },
  ],
  [
    '/apis/apiextensions.k8s.io/v1/customresourcedefinitions',
    {
      metadata: { name: 'widgets.example.com' },
      spec: {
        group: 'example.com',
        scope: 'Namespaced',
        names: { plural: 'widgets', kind: 'Widget' },
        versions: [
          {
            name: 'v1',
            served: true,
            storage: true,
            schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
          },
        ],
      },
    },
  ],
  [inShop('example.com/v1', 'widgets'), { apiVersion: 'example.com/v1', kind: 'Widget', spec: { sizes: [1, 2.5] } }],
];

async function freezeKube(site: Site): Promise<Frozen['kube']> {
  writeFileSync(join(site.dir, 'tokens.csv'), `${KUBE_TOKEN},admin,1,"system:masters"\n`);
  await using _ = await startKube(site);
  await callKube('POST', '/api/v1/namespaces', { metadata: { name: 'shop' } });
  // A custom kind is served a moment after its definition.
  for (const [path, object] of OBJECTS)
    await untilPasses(() => callKube('POST', path, { metadata: { name: 'web' }, ...object }));
  await until(async () => (await callKube('GET', inShop('apps/v1', 'deployments'))).includes('"availableReplicas":1'));
  return await kubeObjects();
}
