// @module-tag extended
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeCertificate } from '../../../src/base/pki/certificate.js';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../src/base/util/interfaces/log.js';
import type { RunningKube } from '../../../src/kube/app/index.js';
import { startKube } from '../../../src/kube/app/index.js';
import { until } from '../../support/time/until.js';
import type { Kubectl } from '../support/kubectl.js';
import { describeKubectl, rows } from '../support/kubectl.js';

const TIMES = { nodeStatusMs: 500, nodeGraceMs: 60_000 };

describeKubectl(
  'several servers on one store',
  (k) => {
    const log: LogLine[] = [];
    let second: RunningKube;
    /** Beside the first, with its keys. */
    const open = (nodeName: string): Promise<RunningKube> =>
      startKube({
        endpoints: k().plane.store.endpoints,
        dataDir: join(k().plane.dir, 'data'),
        kubeconfig: join(k().plane.dir, 'second.kubeconfig'),
        port: 0,
        compactionIntervalMs: 0,
        nodes: 1,
        nodeName,
        log: memoryLogger(log),
        ...TIMES,
      });
    const at = (kube: RunningKube) => ({ env: { KUBECONFIG: kube.kubeconfig } });
    const runOn = async (kubectl: Kubectl, pod: string, node: string) => {
      const overrides = JSON.stringify({
        metadata: { annotations: { 'sim.keel/log': `here is ${pod}`, 'sim.keel/cpu': '250m' } },
        spec: { nodeName: node },
      });
      await kubectl.run(`run ${pod} --image=x --overrides='${overrides}'`);
      await kubectl.run(`wait pod/${pod} --for=condition=Ready --timeout=100s`);
    };
    beforeAll(async () => {
      second = await open('far');
      for (const state of ['create', 'condition=Ready']) {
        // kubectl does not wait for the creation of several objects at once.
        for (const node of ['near-1', 'far-1']) await k().run(`wait node/${node} --for=${state} --timeout=100s`);
      }
    });
    afterAll(() => second?.stop());

    test('logs, exec and top work through either server for pods on the nodes of both', async () => {
      await Promise.all([runOn(k(), 'a', 'near-1'), runOn(k(), 'b', 'far-1')]);
      for (const server of [k().plane.kube, second]) {
        expect(await k().run('logs a --tail=1', at(server))).toBe('here is a\n');
        expect(await k().run('logs b --tail=1', at(server))).toBe('here is b\n');
        expect(await k().run('exec b -- echo hello', at(server))).toBe('hello\n');
        expect(await k().run('get --raw /api/v1/nodes/far-1/proxy/healthz', at(server))).toBe('ok');
        expect(rows(await k().run('top pods --no-headers', at(server))).map(([name]) => name)).toEqual(['a', 'b']);
      }
      expect(rows(await k().run('top nodes --no-headers')).map(([name]) => name)).toEqual(['far-1', 'near-1']);
    });

    test('editing a Node cannot redirect requests to a server outside the cluster', async () => {
      const asked: string[] = [];
      const stranger = createServer(makeCertificate({ hosts: ['127.0.0.1', 'kubernetes.default.svc'] }), (req, res) => {
        asked.push(req.url ?? '');
        res.end('secrets, please');
      });
      await new Promise<void>((resolve) => stranger.listen(0, '127.0.0.1', resolve));
      const server = `https://127.0.0.1:${(stranger.address() as AddressInfo).port}`;
      const node = {
        apiVersion: 'v1',
        kind: 'Node',
        metadata: { name: 'trap', annotations: { 'node.keel/server': server } },
      };
      await k().run('create -f -', { stdin: JSON.stringify(node) });
      await k().run(`run lost --image=x --overrides='{"spec":{"nodeName":"trap"}}'`);
      expect((await k().refused('logs lost')).stderr).toMatch(/error dialing backend: .*certificate/);
      expect(asked).toEqual([]);
      stranger.close();
    });

    test('of two processes with the same node names, one runs the nodes and the other takes over when it stops', async () => {
      const third = await open('far');
      try {
        await until(() => log.some(({ msg }) => msg.startsWith('another process runs this node')), 'the warning');
        expect(await k().run('logs b --tail=1')).toBe('here is b\n');
        await second.stop();
        await until(async () => (await k().outcome('logs b --tail=1')).stdout === 'here is b\n', 'the other process');
      } finally {
        await third.stop();
      }
      expect((await k().refused('logs b')).stderr).toMatch(/error dialing backend: connect ECONNREFUSED/);
      expect((await k().refused('exec b -- true')).stderr).toContain('error dialing backend');
      expect(rows(await k().run('top pods --no-headers')).map(([name]) => name)).toEqual(['a']);
    });
  },
  { controllers: ['*'], nodes: 1, nodeName: 'near', ...TIMES },
);
