// @module-tag extended
import { describe, expect, onTestFinished, test } from 'vitest';
import { RECOVERIES } from '../../support/servers/cluster/recoveries.js';
import { Cluster } from '../../support/servers/cluster.js';
import { ApiServer } from '../../support/servers/kube-apiserver.js';
import { until, untilPasses } from '../../support/time/until.js';
import { needs } from '../../support/vitest/tiers.js';

describe('a kube-apiserver that keeps running', needs('kube-apiserver'), () => {
  const PATH = '/api/v1/namespaces/kube-system/configmaps';

  test.each(Object.entries(RECOVERIES))(
    'shows the recovered objects within a minute after %s',
    { timeout: 400_000 },
    async (_name, recover) => {
      await using cluster = await Cluster.start({ size: 1 });
      const server = await ApiServer.start(cluster.endpoints, ['--etcd-compaction-interval=0']);
      onTestFinished(() => server.stop());
      const create = (name: string) =>
        until(async () =>
          [201, 409].includes((await server.call('POST', PATH, { metadata: { name, labels: { a: 'b' } } })).status),
        );
      // With resourceVersion=0, the list comes from the server's cache.
      const shows = (...names: string[]) =>
        untilPasses(async () => {
          const { body } = await server.call('GET', `${PATH}?labelSelector=a&resourceVersion=0`);
          expect(body.items.map(({ metadata }: { metadata: { name: string } }) => metadata.name)).toEqual(names);
        });
      await create('kept');
      await recover(cluster, async () => {
        await server.call('DELETE', `${PATH}/kept`);
        await create('lost');
        await shows('lost');
      });
      await shows('kept');
      await create('later');
      await shows('kept', 'later');
    },
  );
});
