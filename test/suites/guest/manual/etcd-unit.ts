/** The part `etcd-unit`: Keel takes the place of one of three etcds under Debian's unit, and is then repaired under that unit. */
import assert from 'node:assert/strict';
import type { Guest } from '../guest.js';
import { Section } from './page.js';

const ETCDCTL = 'etcdctl --dial-timeout=20s --command-timeout=20s';
const CLUSTER = [0, 1, 2].map((n) => `m${n}=http://127.0.0.1:${2380 + 10 * n}`).join(',');

function settings(n: number): string {
  const clientUrl = `http://127.0.0.1:${2379 + 10 * n}`;
  const peerUrl = `http://127.0.0.1:${2380 + 10 * n}`;
  return [
    `ETCD_NAME=m${n}`,
    `ETCD_LISTEN_CLIENT_URLS=${clientUrl}`,
    `ETCD_ADVERTISE_CLIENT_URLS=${clientUrl}`,
    `ETCD_LISTEN_PEER_URLS=${peerUrl}`,
    `ETCD_INITIAL_ADVERTISE_PEER_URLS=${peerUrl}`,
    `ETCD_INITIAL_CLUSTER=${CLUSTER}`,
  ].join(' ');
}

export async function etcdUnit(guest: Guest): Promise<void> {
  const section = new Section('store/deployment.md', 'Keeping the unit of an etcd');
  // A value of this size is stored in a value file.
  await guest.run(`
    systemd-run env ${settings(1)} etcd --data-dir=/var/lib/m1
    systemd-run env ${settings(2)} etcd --data-dir=/var/lib/m2
    printf '%s\\n' ${settings(0)} >/etc/default/etcd
    systemctl enable --now etcd
    openssl rand -hex 10000 >value`);
  await guest.eventually(`${ETCDCTL} put large $(<value)`);

  const oldFlags = await guest.run(`systemctl cat etcd | sed -n 's/^ExecStart=[^ ]*//p'`);
  const dropIn = section.blocks[0]?.replace(/^ExecStart=.+/m, (line) => `${line} ${oldFlags}`);
  await guest.run(`${section.inline('systemctl edit etcd')} --stdin <<'END'\n${dropIn}\nEND`);
  await guest.run(section.inline('systemctl restart etcd'));
  await guest.eventually(`${ETCDCTL} endpoint health --cluster`);
  const property = (name: string) => guest.run(`systemctl show etcd --value --property=${name}`);
  assert.equal(await guest.run(`ps -o comm= -p ${await property('MainPID')}`), 'keel');

  const member = '/var/lib/etcd/default/member';
  await guest.run(`
    file=$(grep -rlF $(head -c 40 value) ${member}/keel)
    printf XXXX | dd of=$file bs=1 seek=5000 conv=notrunc`);
  // The read succeeds if the member is repaired before etcdctl gives up.
  assert.doesNotMatch(
    (await guest.attempt('etcdctl get large')).output,
    /XXXX/,
    'the member has served a damaged value',
  );
  await guest.eventually('systemctl show etcd --property=ActiveState,NRestarts | grep -E "=failed|=[1-9]"');
  assert.notEqual(await property('NRestarts'), '0', 'systemd has not restarted the member that exited for its repair');
  await guest.eventually(`${ETCDCTL} get large --print-value-only | cmp - value`);
  await guest.run(`ls -d ${member}/damaged-*`);
}
