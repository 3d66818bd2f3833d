import { expect, test } from 'vitest';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { KubeObject } from '../../../src/kube/api/object.js';
import { startJobs } from '../../../src/kube/controllers/job/index.js';
import { controllerContext } from '../../../src/kube/kit/index.js';
import { SkipClock } from '../support/skip-clock.js';
import { ToldApi } from '../support/told-api.js';

const labels = { job: 'j' };
const JOB: KubeObject = {
  apiVersion: 'batch/v1',
  kind: 'Job',
  metadata: { name: 'j', namespace: 'default', uid: 'j', resourceVersion: '1' },
  spec: {
    activeDeadlineSeconds: 60,
    completions: 1,
    parallelism: 1,
    selector: { matchLabels: labels },
    template: { metadata: { labels }, spec: { restartPolicy: 'Never', containers: [{ name: 'c', image: 'x' }] } },
  },
  status: {},
};

test('a Job does not finish until its newly created pod has been seen and has ended', async () => {
  const api = new ToldApi({ jobs: [JOB] });
  const clock = new SkipClock();
  const context = controllerContext({ client: api.client, clock, log: nullLogger });
  const controller = startJobs(context);
  const said = () => (api.of('update', 'jobs').at(-1)?.status.conditions ?? []).map((one: any) => one.type);
  await expect.poll(() => api.of('update', 'jobs').length).toBe(1);
  clock.skip(61_000);
  api.tell('MODIFIED', 'jobs', api.of('update', 'jobs')[0] as KubeObject);
  await api.settled();
  expect(said()).toEqual(['FailureTarget']);
  const [pod] = api.of('create', 'pods') as [KubeObject];
  api.tell('ADDED', 'pods', pod);
  await api.settled();
  expect(api.of('delete', 'pods').map(({ metadata }) => metadata.name)).toEqual([pod.metadata.name]);
  const metadata = { ...pod.metadata, deletionTimestamp: '2026-01-01T00:00:00Z', finalizers: [] };
  api.tell('MODIFIED', 'pods', { ...pod, metadata });
  await api.settled();
  expect(said()).toEqual(['FailureTarget']);
  api.tell('DELETED', 'pods', pod);
  await api.settled();
  expect(said()).toEqual(['FailureTarget', 'Failed']);
  await controller.stop();
  context.informers.stop();
});
