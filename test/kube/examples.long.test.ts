// @module-tag extended
import { Resolver } from 'node:dns/promises';
import { readdirSync } from 'node:fs';
import { request } from 'node:http';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { root } from '../repo/house.js';
import { untilPasses } from '../support/time/until.js';
import { describeKubectl } from './support/kubectl.js';

const PATIENCE = { interval: 200 };
const EXAMPLES = join(root, 'examples');

/** Each file, and what comes of it. In this order: some build on others. */
const EFFECTS = [
  'deployment',
  'ingress',
  'stateful-set',
  'daemon-set',
  'job',
  'cron-job',
  'role',
  'config-map',
  'custom-resource',
  'backup',
  'network-policy',
] as const;

test('every example manifest has a test', () => {
  const files = readdirSync(EXAMPLES).flatMap((name) => /^(.*)\.yaml$/.exec(name)?.[1] ?? []);
  expect(files.sort()).toEqual([...EFFECTS].sort());
});

describeKubectl(
  'the examples on a process node',
  (kubectl) => {
    const apply = (name: (typeof EFFECTS)[number]) => kubectl().run(`apply -f ${join(EXAMPLES, `${name}.yaml`)}`);
    /** Until a command says so. */
    const says = (line: string, what: string | RegExp) =>
      untilPasses(async () => {
        const { stdout, stderr } = await kubectl().outcome(line);
        expect(stdout + stderr).toMatch(what);
      }, PATIENCE);

    test('deployment and ingress: three servers answer at one host', async () => {
      await Promise.all([apply('deployment'), apply('ingress')]);
      await kubectl().run('rollout status deployment/web --timeout=60s');
      const url = new URL(kubectl().plane.kube.ingress[0] as string);
      const names = new Set<string>();
      await untilPasses(async () => {
        const answer = await kubectl().outcome('get --raw /api/v1/namespaces/default/services/web:http/proxy/');
        expect(answer.stdout).toMatch(/^version 1 from web-/);
        const text = await new Promise<string>((resolve, reject) => {
          // Not by its name: that is the business of the machine's resolver.
          const headers = { host: 'web.localhost' };
          request({ host: url.hostname, port: url.port, headers }, (response) => {
            response.setEncoding('utf8').once('data', resolve);
          })
            .on('error', reject)
            .end();
        });
        expect(text).toMatch(/^version 1 from web-/);
        expect(names.add(text).size).toBe(3);
      }, PATIENCE);
    });

    test('stateful-set: a replaced pod keeps its name and volume', async () => {
      await apply('stateful-set');
      await kubectl().run('rollout status statefulset/store --timeout=60s');
      const resolver = new Resolver();
      resolver.setServers([kubectl().plane.kube.dns as string]);
      const ip = await kubectl().field('pod/store-1', 'status.podIP');
      const name = 'store-1.store.default.svc.cluster.local';
      await untilPasses(async () => expect(await resolver.resolve4(name)).toEqual([ip]), PATIENCE);
      await says('exec store-0 -- cat /data/started', /^.+\n$/);
      await kubectl().run('delete pod store-0');
      await says('exec store-0 -- cat /data/started', /^.+\n.+\n$/);
    });

    test('daemon-set, job, cron-job and config-map: the pods log the expected output', async () => {
      await Promise.all([apply('daemon-set'), apply('job'), apply('cron-job'), apply('config-map')]);
      const node = (await kubectl().field('nodes', 'items[0].metadata.name')).trim();
      await says('logs daemonset/watcher', `watching ${node}`);
      await kubectl().run('wait --for=condition=complete job/squares --timeout=60s');
      expect((await kubectl().run('logs -l job-name=squares')).trim().split('\n').sort()).toEqual([
        '0 * 0 = 0',
        '1 * 1 = 1',
        '2 * 2 = 4',
        '3 * 3 = 9',
      ]);
      await kubectl().run('create job now --from=cronjob/clock');
      await says('logs job/now', /\d\d:\d\d:\d\d/);
      await says('logs deployment/greeter', /^Good morning$/m);
    });

    test("role: the account has exactly the role's permissions", async () => {
      await apply('role');
      const may = (what: string) => `auth can-i ${what} --as=system:serviceaccount:default:reader`;
      await says(may('list pods'), /^yes/);
      await says(may('list secrets'), /^no/);
    });

    test('custom-resource and backup: a kind with a schema', async () => {
      await apply('custom-resource');
      await kubectl().run('wait --for=condition=established crd/backups.example.com --timeout=30s');
      await untilPasses(() => apply('backup'), PATIENCE);
      expect(await kubectl().field('backup/nightly', 'spec.keep')).toBe('7');
      const refused = await kubectl().refused(`patch backup nightly --type=merge -p '{"spec":{"keep":0}}'`);
      expect(refused.stderr).toContain('spec.keep');
    });

    test('network-policy: a pod without the label gets no response', async () => {
      await apply('network-policy');
      const call = `require('http').get('http://web',r=>r.pipe(process.stdout)).on('error',()=>console.log('no answer'))`;
      const run = (name: string, labels: string) =>
        kubectl().run(`run ${name} --image=node --restart=Never ${labels} --command -- node -e "${call}"`);
      await Promise.all([run('friend', '--labels=access=web'), run('stranger', '')]);
      await says('logs friend', /^version 1 from web-/);
      await says('logs stranger', /^no answer/);
    });
  },
  {
    node: 'process',
    controllers: ['*'],
    clusterCidr: '127.61.0.0/16',
    serviceCidr: '127.62.0.0/16',
    ingressHttpPorts: [0],
  },
);
