// @module-tag extended
/** The real helm, from PATH, with the chart that `helm create` writes. */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { fromKubeconfig, HttpApiClient, REPLICA_SETS } from '../../src/kube/kit/index.js';
import { findProgram } from '../support/programs/binaries.js';
import { needs } from '../support/vitest/tiers.js';
import { Plane } from './support/plane.js';

const helmBinary = findProgram('helm');

describe('helm', needs('helm', 'kubectl'), () => {
  let plane: Plane;
  const helm = async (...args: string[]): Promise<string> => {
    const env = { PATH: process.env.PATH, HOME: join(plane.dir, 'home'), KUBECONFIG: plane.kube.kubeconfig };
    const { stdout } = await promisify(execFile)(helmBinary!, args, { cwd: plane.dir, env });
    return stdout;
  };

  beforeAll(async () => {
    plane = await Plane.start('embedded', { controllers: ['*'], nodes: 2 });
  });
  afterAll(() => plane?.stop());

  test('installs, tests, upgrades and removes a chart', async () => {
    await helm('create', 'web');
    // Many charts write out zero values, which must not make the Deployment differ from its ReplicaSet.
    const probe = { httpGet: { path: '/', port: 'http' }, initialDelaySeconds: 0 };
    const defaults = [`--set-json=livenessProbe=${JSON.stringify(probe)}`];
    expect(await helm('install', 'a', './web', '--wait', '--timeout=60s', ...defaults)).toContain('deployed');
    expect(await helm('test', 'a', '--timeout=60s')).toMatch(/Phase: +Succeeded/);
    const upgraded = await helm(
      'upgrade',
      'a',
      './web',
      '--wait',
      '--timeout=60s',
      ...defaults,
      '--set=replicaCount=3',
    );
    expect(upgraded).toContain('REVISION: 2');
    const client = new HttpApiClient(fromKubeconfig(plane.kube.kubeconfig));
    const sets = async () => (await client.resource(REPLICA_SETS).list('default')).items;
    expect((await sets()).map((set) => set.status?.readyReplicas)).toEqual([3]);
    await helm('uninstall', 'a', '--wait', '--timeout=60s');
    await expect.poll(sets).toEqual([]);
    client.close();
  }, 200_000);
});
