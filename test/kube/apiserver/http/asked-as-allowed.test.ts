/** Requests are allowed by their verb, path and selector: what they are answered must be no more than these say. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { Pod } from '../../../../src/kube/api/api-types.js';
import type { AgentPodUsage, NodeAgent } from '../../../../src/kube/apiserver/http/index.js';
import { ApiClient } from '../../support/api-client.js';
import { Plane } from '../../support/plane.js';
import { ProcessAgent } from '../../support/process-agent.js';

/** Tells of two pods, and knows what they said. */
class UsageAgent extends ProcessAgent {
  override all(): readonly NodeAgent[] {
    return [this];
  }

  override podUsage(): any {
    return ['p1', 'p2'].map((name): AgentPodUsage => {
      const pod = { metadata: { name, namespace: 'default', labels: { name } } } as unknown as Pod;
      return { pod, containers: [{ name: 'c', cpuMillis: 1, memoryBytes: 1024 }] };
    });
  }
}

let plane: Plane;
let api: ApiClient;
beforeAll(async () => {
  plane = await Plane.start('embedded', { agents: new UsageAgent() });
  api = new ApiClient(plane);
});
afterAll(async () => {
  api?.close();
  await plane?.stop();
});

const METHODS = { create: 'POST', update: 'PUT', patch: 'PATCH', delete: 'DELETE', get: 'GET' };

test('a subresource serves exactly the verbs that discovery lists', async () => {
  const { groups } = (await api.call('GET /apis')).json;
  const versions = ['/api/v1', ...groups.map((one: any) => `/apis/${one.preferredVersion.groupVersion}`)];
  const wrong: string[] = [];
  let asked = 0;
  for (const version of versions) {
    for (const { name, namespaced, verbs } of (await api.call(`GET ${version}`)).json.resources) {
      const [plural, subresource] = name.split('/');
      if (subresource === undefined) continue;
      const path = `${namespaced ? '/namespaces/default' : ''}/${plural}/x/${subresource}`;
      const lines = Object.entries(METHODS)
        .filter(([verb]) => !verbs.includes(verb))
        .map(([, method]) => `${method} ${version}${path}`);
      for (const line of [...lines, `GET ${version}/watch${path}`]) {
        asked++;
        const { status } = await api.call(line, line.startsWith('GET') ? {} : { body: {} });
        if (status !== 405) wrong.push(`${line}: ${status}`);
      }
    }
  }
  expect(wrong).toEqual([]);
  expect(asked).toBeGreaterThan(100);
});

test('the metrics API returns only the requested pods', async () => {
  const metrics = '/apis/metrics.k8s.io/v1beta1';
  const names = async (query: string) =>
    (await api.call(`GET ${metrics}/namespaces/default/pods?${query}`)).json.items?.map(
      (one: any) => one.metadata.name,
    );
  expect(await names('')).toEqual(['p1', 'p2']);
  expect(await names('fieldSelector=metadata.name%3Dp1')).toEqual(['p1']);
  expect(await names('fieldSelector=metadata.name!%3Dp1')).toEqual(['p2']);
  expect(await names('fieldSelector=metadata.name%3Dp1&labelSelector=name%3Dp2')).toEqual([]);
  expect(await names('fieldSelector=metadata.namespace%3Dother')).toEqual([]);
  const status = async (path: string) => (await api.call(`GET ${metrics}${path}`)).status;
  expect(await status('/namespaces/default/pods?fieldSelector=spec.nodeName%3Dx')).toBe(400);
  expect(await status('/namespaces/default/pods/p1')).toBe(200);
  // Allowed as something else than pods, or than those of one namespace.
  for (const path of ['/pods/p1', '/namespaces/default/pods/p1/x', '/namespaces/default/nodes']) {
    expect([path, await status(path)]).toEqual([path, 404]);
  }
});
