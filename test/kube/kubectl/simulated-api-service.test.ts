import { expect, onTestFinished, test } from 'vitest';
import { untilPasses } from '../../support/time/until.js';
import { needs } from '../../support/vitest/tiers.js';
import { Kubectl } from '../support/kubectl.js';
import { Plane } from '../support/plane.js';

const SLOWLY = { interval: 300 };

const apiService = (group: string) => `
apiVersion: apiregistration.k8s.io/v1
kind: APIService
metadata: { name: v1beta1.${group} }
spec:
  group: ${group}
  version: v1beta1
  groupPriorityMinimum: 100
  versionPriority: 100
  insecureSkipTLSVerify: true
  service: { name: adapter, namespace: default }`;

/** The server dials no endpoint that is not ready, and no address in the cluster's own range. */
const otherEndpoint = (ip: string) => `
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: other, labels: { kubernetes.io/service-name: adapter } }
addressType: IPv4
ports: [{ port: 443 }]
endpoints: [{ addresses: [${ip}], conditions: { ready: false } }]`;

test(
  'an APIService is a server without resources while all its endpoints are simulated',
  needs('kubectl'),
  async () => {
    const plane = await Plane.start('embedded', { nodes: 1, controllers: ['*'] });
    onTestFinished(() => plane.stop());
    const kubectl = new Kubectl(plane);
    const groups = ['metrics.k8s.io', 'external.metrics.k8s.io'];
    const expectReason = async (reason: string) => {
      for (const group of groups) {
        await expect
          .poll(() => kubectl.field(`apiservice v1beta1.${group}`, 'status.conditions[0].reason'), SLOWLY)
          .toBe(reason);
      }
    };
    await kubectl.run('create -f -', { stdin: groups.map(apiService).join('\n---') });
    await expectReason('ServiceNotFound');

    await kubectl.run('run adapter --image=adapter:1 --port=443 --expose');
    await expectReason('Simulated');
    expect(await untilPasses(() => kubectl.run('top pod'), SLOWLY)).toContain('adapter');
    await expect.poll(() => kubectl.outcome('api-resources'), SLOWLY).toMatchObject({ code: 0, stderr: '' });
    await kubectl.run('create namespace other');
    await kubectl.run('delete namespace other');

    await kubectl.run('create -f -', { stdin: otherEndpoint(await kubectl.field('pod adapter', 'status.podIP')) });
    await expectReason('FailedDiscoveryCheck');

    await kubectl.run('delete endpointslice/other pod/adapter');
    await expectReason('MissingEndpoints');
  },
);
