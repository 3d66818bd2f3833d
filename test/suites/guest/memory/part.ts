/** The part `memory`: drawn mixes for members whose cgroups have a limit. They get no flag about memory. */
import assert from 'node:assert/strict';
import fc from 'fast-check';
import type { Action, Mix } from '../../../support/memory/mix.js';
import { anyMix } from '../../../support/memory/mix.js';
import type { Guest } from '../guest.js';
import { inGuest } from '../guest.js';
import { say } from '../host.js';

const PLAY = inGuest(new URL('./play-main.js', import.meta.url));
const LIMIT_BYTES = 256 << 20;
const CGROUPS = ['m1', 'm2', 'm3'].map((name) => `/sys/fs/cgroup/${name}`).join(' ');

const stalled = {
  waits: fc.constant(true),
  pace: fc.constant('stalled' as const),
  calls: fc.constantFrom(60, 150, 300),
};
const anyStalledReaders: fc.Arbitrary<Action> = fc.oneof(
  fc.record({ ...stalled, kind: fc.constant('lists' as const), how: fc.constantFrom('all' as const, 'page' as const) }),
  fc.record({
    ...stalled,
    kind: fc.constant('watches' as const),
    prevKv: fc.boolean(),
    fragment: fc.boolean(),
    fromStart: fc.constant(true),
  }),
);

/** The readers come first, while all data and its history are still there, and stay until the end. */
const anyMixWithStalledReaders = fc
  .tuple(anyMix, fc.noBias(anyStalledReaders))
  .map(([mix, readers]): Mix => ({ ...mix, actions: [readers, ...mix.actions] }));

export async function memoryMixes(guest: Guest, { seed, mixes }: { seed: number; mixes: number }): Promise<void> {
  // The kernel limits the memory of all sockets by the size of the machine. These are the pages of one with 16 GiB.
  await guest.run(`sysctl net.ipv4.tcp_mem='190000 253000 380000'`);
  let failed = 0;
  // Each mix has a seed of its own, so that it can be repeated alone.
  for (let own = seed; own < seed + mixes; own++) {
    const [mix] = fc.sample(anyMixWithStalledReaders, { seed: own, numRuns: 1 }) as [Mix];
    const { peakMiB, problems } = await play(guest, mix);
    const { calls, kind } = mix.actions[0] as Action & { calls: number };
    say(`mix ${own}: ${calls} stalled ${kind} and ${mix.actions.length - 1} more actions, ${peakMiB} MiB at the peak`);
    if (problems.length === 0) continue;
    failed++;
    say(`PROBLEM ${problems.join('; ')}\n  ${JSON.stringify(mix)}`);
    say(`  npm run suite -- guest --only memory --seed ${own} --mixes 1`);
  }
  say(`memory: ${mixes - failed} of ${mixes} mixes have survived a limit of ${LIMIT_BYTES >> 20} MiB`);
  assert(failed === 0, `${failed} mixes have failed`);
}

async function play(guest: Guest, mix: Mix): Promise<{ peakMiB: number; problems: string[] }> {
  await guest.run(`
    dmesg --clear
    for cgroup in ${CGROUPS}; do
      mkdir $cgroup
      echo ${LIMIT_BYTES} >$cgroup/memory.max
    done`);
  const clients = await guest.attempt(`node ${PLAY} '${JSON.stringify(mix)}'`);
  const counters = await guest.run(`
    for cgroup in ${CGROUPS}; do
      echo "peak $(<$cgroup/memory.peak)"
      cat $cgroup/memory.events
      rmdir $cgroup
    done`);
  const highest = (name: string) =>
    Math.max(...[...counters.matchAll(new RegExp(`^${name} (\\d+)$`, 'gm'))].map(([, value]) => Number(value)));
  assert(highest('peak') > 0 && highest('oom_kill') >= 0, `no member has run in a cgroup:\n${clients.output}`);

  const problems = clients.status === 0 ? [] : [clients.output.slice(-1000)];
  if (highest('oom_kill') > 0)
    problems.unshift(await guest.run(`dmesg | grep -oE '(Killed process [^)]*.|\\b(anon|sock) [0-9]+$)' | xargs`));
  return { peakMiB: highest('peak') >> 20, problems };
}
