/** The part `systemd`: the commands that `keel init` prints, on three machines, then a reboot, a moved data directory and the runbook's restore. */
import assert from 'node:assert/strict';
import type { Guest } from '../guest.js';
import { runbookCommands } from './page.js';

const HOSTS = ['10.0.0.1', '10.0.0.2', '10.0.0.3'];
const BACKUP = 'file:///srv/backup';
const DATA_DIR = '/var/lib/keel/data';
const PROBES = 'http://127.0.0.1:2381';
/** The guest is slow. */
const PATIENT = 'export ETCDCTL_DIAL_TIMEOUT=1m';
const OPERATOR = `${PATIENT}; cd cluster; . operator/keelctl.env`;

export async function systemdPage(guest: Guest): Promise<void> {
  await guest.run('bash /share/keel/test/suites/guest/manual/machines.sh');
  for (const host of HOSTS) await guest.eventually(`ssh root@${host} true`);

  const members = HOSTS.map((host, i) => `${'abc'[i]}=${host}`).join(' ');
  const printed = await guest.run(`keel init cluster ${members} --backup-url ${BACKUP} --user app`);
  await guest.run([PATIENT, ...(printed.match(/^ {4}.*/gm) as string[])].join('\n'));
  const asApp = (command: string) =>
    `${OPERATOR}; ETCDCTL_CERT=user-app/client.crt ETCDCTL_KEY=user-app/client.key keelctl ${command}`;
  await guest.run(asApp('put app/greeting hello'));
  assert.match((await guest.attempt(asApp('put other value'))).output, /permission denied/);
  await expectServing(guest);

  await guest.reboot();
  await expectServing(guest);

  await moveDataAway(guest, HOSTS[0]!);
  await expectServing(guest);

  await guest.eventually(`${OPERATOR}; keelctl backup now --command-timeout 10m`);
  assert.match((await guest.attempt(`keelutl backup export ${BACKUP} without-key.db`)).output, /--identity/);
  const restoring = runbookCommands('Restoring a backup', 'Machines').join('\n').replace('s3://backups/prod', BACKUP);
  await guest.run([PATIENT, 'cd cluster', restoring].join('\n'));
  await expectServing(guest);
  assert.match(await guest.run(`${OPERATOR}; keelctl get none --write-out fields`), /"Revision" : 1\d{9}\b/);
}

/** The member stops working, but systemd must not start an empty one in its place. It serves again once its data is back. */
async function moveDataAway(guest: Guest, host: string): Promise<void> {
  const ssh = `ssh root@${host}`;
  const processId = `${ssh} systemctl show keel --value --property=MainPID`;
  const before = await guest.run(processId);
  await guest.run(`${ssh} mv ${DATA_DIR} ${DATA_DIR}.aside`);
  await guest.eventually(`${ssh} journalctl -u keel | grep 'the member has lost its data directory'`);
  // The unit restarts a failed member after 2 s.
  await guest.run('sleep 10');
  assert.equal(await guest.run(processId), before);
  const statusOf = (page: string) => guest.run(`${ssh} "curl -s -o /dev/null -w %{http_code} ${PROBES}/${page}"`);
  assert.deepEqual(
    [await statusOf('livez'), await statusOf('readyz'), await statusOf('health')],
    ['200', '503', '503'],
  );
  await guest.run(`${ssh} "systemctl stop keel && test ! -e ${DATA_DIR}"`);
  await guest.run(`${ssh} "mv ${DATA_DIR}.aside ${DATA_DIR} && systemctl start keel"`);
}

/** Each member has the key, and has reported to systemd that it is ready, without a restart. */
async function expectServing(guest: Guest): Promise<void> {
  for (const host of HOSTS) {
    await guest.eventually(`ssh root@${host} systemctl is-active keel`);
    assert.equal(await guest.run(`ssh root@${host} systemctl show keel --value --property=NRestarts`), '0');
    assert.equal(await guest.run(`ssh root@${host} ps -o comm= -u keel`), 'keel');
    const get = `ETCDCTL_ENDPOINTS=https://${host}:2379 keelctl get app/greeting --print-value-only`;
    assert.equal(await guest.eventually(`${OPERATOR}; ${get}`), 'hello');
  }
}
