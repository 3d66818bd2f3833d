// @module-tag extended
/** The program of docs/kubernetes/controllers.md, as it stands there, against a control plane. */

import type { ChildProcess } from 'node:child_process';
import { spawn, spawnSync } from 'node:child_process';
import { existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { afterAll, beforeAll, expect, test } from 'vitest';
import {
  ApiStatusError,
  CONFIG_MAPS,
  EVENTS,
  fromKubeconfig,
  HttpApiClient,
  LEASES,
  SERVICES,
} from '../../../src/kube/kit/index.js';
import { blocksOf } from '../../support/docs/docs.js';
import { REPO_ROOT } from '../../support/programs/binaries.js';
import { until } from '../../support/time/until.js';
import { skipFor } from '../../support/vitest/tiers.js';
import { Plane } from '../support/plane.js';

const KIT = join(REPO_ROOT, 'dist', 'kube', 'kit', 'index.js');
const lacking = !existsSync(KIT) && `${KIT} is not built`;
if (lacking) console.warn(`SKIPPED the controller of docs/kubernetes/controllers.md: ${KIT} is not built`);

let plane: Plane;
let client: HttpApiClient;
const children: ChildProcess[] = [];
let printed = '';

beforeAll(async () => {
  if (lacking) return;
  plane = await Plane.start();
  client = new HttpApiClient(fromKubeconfig(plane.kube.kubeconfig));
});
afterAll(async () => {
  for (const child of children) child.kill('SIGKILL');
  client?.close();
  await plane?.stop();
});

test('the examples of the page compile as TypeScript under strict', skipFor(lacking), () => {
  const blocks = blocksOf('docs/kubernetes/controllers.md').filter(({ language }) => ['js', 'ts'].includes(language));
  // The later examples continue the first.
  const page = blocks.map(({ text }) => text).join('\n');
  const file = join(plane.dir, 'page.mts');
  writeFileSync(file, page.replaceAll("'keel/kube'", JSON.stringify(KIT)));
  const tsc = join(REPO_ROOT, 'node_modules', 'typescript', 'bin', 'tsc');
  const options = '--strict --noEmit --skipLibCheck --target es2022 --module nodenext --types node --ignoreConfig';
  const typeRoots = ['--typeRoots', join(REPO_ROOT, 'node_modules', '@types')];
  const { stdout, status } = spawnSync(process.execPath, [tsc, ...options.split(' '), ...typeRoots, file]);
  expect({ blocks: blocks.length, errors: String(stdout), status }).toEqual({ blocks: 2, errors: '', status: 0 });
});

test(
  'the example controller of the docs creates and restores ConfigMaps under leader election',
  skipFor(lacking),
  async () => {
    const [block] = blocksOf('docs/kubernetes/controllers.md').filter((b) => b.language === 'js');
    const file = join(plane.dir, 'greeter.mjs');
    writeFileSync(file, block!.text.replace("'keel/kube'", `'${pathToFileURL(KIT)}'`));
    const run = () => {
      const child = spawn(process.execPath, [file], { env: { ...process.env, KUBECONFIG: plane.kube.kubeconfig } });
      for (const stream of [child.stdout, child.stderr]) stream.on('data', (chunk) => void (printed += chunk));
      children.push(child);
      return child;
    };
    run();
    run();
    const metadata = { name: 'web', annotations: { 'example.com/greet': 'hello' } };
    const spec = { ports: [{ port: 80 }], selector: { app: 'web' } };
    const service = await client
      .resource(SERVICES)
      .create('default', { apiVersion: 'v1', kind: 'Service', metadata, spec });

    const greeting = async () => {
      try {
        return (await client.resource(CONFIG_MAPS).get('default', 'web-greeting')).data?.greeting;
      } catch (err) {
        if (err instanceof ApiStatusError) return err.reason;
        throw err;
      }
    };
    await until(
      async () => (await greeting()) === 'hello',
      () => `the greeting "hello"; the example printed:\n${printed}`,
    );
    const made = await client.resource(CONFIG_MAPS).get('default', 'web-greeting');
    expect(made.metadata.ownerReferences).toEqual([
      {
        apiVersion: 'v1',
        kind: 'Service',
        name: 'web',
        uid: service.metadata.uid,
        controller: true,
        blockOwnerDeletion: true,
      },
    ]);
    // Somebody meddles, and the wish changes.
    await client.resource(CONFIG_MAPS).patch('default', 'web-greeting', 'merge', { data: { greeting: 'bye' } });
    await until(
      async () => (await greeting()) === 'hello',
      () => `the greeting "hello"; the example printed:\n${printed}`,
    );
    const wish = { metadata: { annotations: { 'example.com/greet': 'good day' } } };
    await client.resource(SERVICES).patch('default', 'web', 'merge', wish);
    await until(
      async () => (await greeting()) === 'good day',
      () => `the greeting "good day"; the example printed:\n${printed}`,
    );
    await until(async () => (await client.resource(EVENTS).list('default')).items.some((e) => e.reason === 'Greeted'));

    // Both ask for the Lease; one has it.
    const lease = await client.resource(LEASES).get('default', 'greeter');
    expect(printed).toContain(lease.spec.holderIdentity);
    expect(printed.match(/^leads /gm)).toHaveLength(1);
  },
);
