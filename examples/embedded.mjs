// Three programs that are their own cluster. Start `node examples/embedded.mjs a`, the same with b and c, and end any one.
import { setTimeout as sleep } from 'node:timers/promises';
import { nullLogger, startMember } from 'keel';
import { KeelClient } from 'keel/client';

const urls = (process.env.PEERS ?? 'http://127.0.0.1:2381,http://127.0.0.1:2382,http://127.0.0.1:2383').split(',');
const initialCluster = urls.map((url, i) => ({ name: 'abc'[i], peerUrls: [url] }));
const { name, peerUrls } = initialCluster.find(({ name }) => name === process.argv[2]) ?? initialCluster[0];

const config = { name, dataDir: `${name}.etcd`, initialCluster };
const member = await startMember({ config, listenPeerUrls: peerUrls, listenClientUrls: [], logger: nullLogger });
const counters = new KeelClient({ endpoints: 'local', dialer: member.dialer }).json();

for (;;) {
  console.log(await counters.update('visits', (visits = 0) => visits + 1).catch((err) => err.message));
  await sleep(500);
}
