/** The part `systemd`: the commands that `keel init` prints, on three machines, then a reboot, moved data directories and the runbook's restore. */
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

  await moveDataAway(guest);
  await expectServing(guest);

  await guest.eventually(`${OPERATOR}; keelctl backup now --command-timeout 10m`);
  assert.match((await guest.attempt(`keelutl backup export ${BACKUP} without-key.db`)).output, /--identity/);
  const restoring = runbookCommands('Restoring a backup', 'Machines').join('\n').replace('s3://backups/prod', BACKUP);
  await guest.run([PATIENT, 'cd cluster', restoring].join('\n'));
  await expectServing(guest);
  assert.match(await guest.run(`${OPERATOR}; keelctl get none --write-out fields`), /"Revision" : 1\d{9}\b/);
}

/**
 * All members lose their data directories, so a restart would found an empty cluster. They must keep their processes and create nothing,
 * also when the directories return only for a moment. They serve again by themselves once the directories are back for good.
 */
async function moveDataAway(guest: Guest): Promise<void> {
  const onAll = (script: string) => HOSTS.map((host) => `ssh root@${host} "${script}"`).join('\n');
  const processIds = onAll('systemctl show keel --value --property=MainPID');
  const before = await guest.run(processIds);
  const [moveAway, moveBack] = [`mv -T ${DATA_DIR} ${DATA_DIR}.aside`, `mv -T ${DATA_DIR}.aside ${DATA_DIR}`];
  const expectStopped = async (): Promise<void> => {
    await guest.eventually(onAll(`${statusOf('readyz')} | grep 503`));
    // The unit restarts a failed member after 2 s.
    await guest.run('sleep 10');
    assert.equal(await guest.run(processIds), before);
    await guest.run(onAll(`${statusOf('livez')} | grep 200 && ${statusOf('health')} | grep 503`));
  };

  await guest.run(onAll(moveAway));
  await guest.eventually(onAll("journalctl -u keel | grep 'the member has lost its data directory'"));
  await expectStopped();

  // Both commands fail if a member has created anything at the path.
  await guest.run(onAll(`mkdir ${DATA_DIR} && chown keel: ${DATA_DIR}`));
  await expectStopped();
  await guest.run(onAll(`rmdir ${DATA_DIR}`));

  await guest.run(onAll(`${moveBack} && sleep 1 && ${moveAway}`));
  await expectStopped();

  await guest.run(onAll(`test ! -e ${DATA_DIR} && ${moveBack}`));
  await expectServing(guest);
  assert.equal(await guest.run(processIds), before);

  // A member that is stopped without its directory leaves nothing at the path either.
  await guest.run(onAll(moveAway));
  await expectStopped();
  await guest.run(onAll(`systemctl stop keel && test ! -e ${DATA_DIR} && ${moveBack}`));
  await guest.run(onAll('systemctl start --no-block keel'));
}

const statusOf = (page: string): string => `curl -s -o /dev/null -w %{http_code} ${PROBES}/${page}`;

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
