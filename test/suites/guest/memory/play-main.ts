/** The program in the guest that plays one mix, given as JSON. Each member runs in the cgroup that has its name. */

import type { Mix } from '../../../support/memory/mix.js';
import { playMix } from '../../../support/memory/mix-run.js';
import { Cluster } from '../../../support/servers/cluster.js';

const mix: Mix = JSON.parse(process.argv[2] as string);
const cluster = await Cluster.start({
  kind: 'keel',
  size: mix.members,
  wrapper: (name) => ['sh', '-c', `echo $$ >/sys/fs/cgroup/${name}/cgroup.procs && exec "$@"`, 'sh'],
  // The guest's folder for temporary files is in memory, and would count against the limit.
  baseDir: '/var/lib',
  // The time that a request may take follows from the election timeout, and the guest is slow.
  heartbeatMs: 1000,
  electionMs: 20_000,
  readyTimeoutMs: 300_000,
});
const { problems } = await playMix(mix, cluster);
console.log(problems.join('; '));
process.exit(problems.length === 0 ? 0 : 1);
