// @module-tag extended
import { once } from 'node:events';
import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { KEEL_VERSION } from '../../src/base/release/versions.js';
import { localEndpoints } from '../../src/cluster/local-endpoints.js';
import { runKeelctl } from '../support/programs/ctl.js';
import { untilPasses } from '../support/time/until.js';
import { needsSystem } from '../support/vitest/systems.js';
import { LocalCluster } from './local-cluster.js';

test(
  'keelctl finds the members of a local cluster that run, and shows their versions',
  needsSystem('linux'),
  async () => {
    await using cluster = await LocalCluster.of(['a', 'b', 'c']);
    await cluster.ok('up --detach');
    const { members } = await cluster.status();
    const [a, b, c] = members.map(({ clientUrls }) => new URL(clientUrls[0]!).host) as [string, string, string];
    const finds = (endpoint: string, expected: string[]) =>
      untilPasses(async () => expect(await localEndpoints(cluster.file, endpoint)).toEqual(expected));
    const versions = () => runKeelctl({ args: [`--endpoints=${b}`, '--command-timeout=60s', 'member', 'versions'] });
    const line = (at: number, version = `keel ${KEEL_VERSION}`) =>
      `${members[at]!.id}, ${members[at]!.name}, ${version}\n`;

    // The running cluster counts, and not its file.
    cluster.edit(c, '127.0.0.1:1');
    await finds(b, [b, a, c]);
    await finds('127.0.0.1:1', []);
    expect(await versions()).toMatchObject({ code: 0, out: line(0) + line(1) + line(2) });

    await cluster.ok('cut a');
    await finds(a, [b, c, a]);
    await cluster.ok('kill a');
    await finds(a, [b, c]);
    expect(await versions()).toMatchObject({ code: 1, out: line(0, 'unknown') + line(1) + line(2) });

    const stranger = createServer((socket) => socket.destroy()).listen(Number(a.split(':')[1]), '127.0.0.1');
    await once(stranger, 'listening');
    await finds(a, []).finally(() => stranger.close());
  },
);
