/** The parts `image`, `compose` and `compose-tls`, on a guest whose Docker has the image. */
import assert from 'node:assert/strict';
import type { Guest } from '../guest.js';
import { Section } from './page.js';

const ADDRESSES = ['127.0.0.1:2379', '127.0.0.1:22379', '127.0.0.1:32379'];
const CLONE = 'systemctl start docker; cp -r /share/keel/deploy .';
const ETCDCTL = 'etcdctl --dial-timeout=1m --command-timeout=1m';

export async function imagePage(guest: Guest): Promise<void> {
  const [, load, firstLook] = new Section('deploy/image.md', 'Building it').blocks;
  await guest.run(`systemctl start docker\n${load}`);
  assert.match(await guest.run('ctr -n k8s.io images list --quiet'), /keel:local/);

  await guest.run(`(${firstLook}\necho $? >status) >first-look.log 2>&1 &`);
  await guest.eventually(`${ETCDCTL} put greeting hello`);
  assert.match(await guest.run('docker top $(docker ps --quiet) -o pid,comm'), /^\d+ +etcd$/m);
  assert.match(await guest.run('docker exec $(docker ps --quiet) etcdutl version'), /^etcdutl version: 3\./);
  await guest.run('docker stop --time 60 $(docker ps --quiet)');
  assert.equal(await guest.eventually('grep . status'), '0');

  await guest.run(`(${firstLook}) >second-look.log 2>&1 &`);
  assert.equal(await guest.eventually(`${ETCDCTL} get greeting --print-value-only`), 'hello');
}

export async function composePage(guest: Guest): Promise<void> {
  const starting = new Section('deploy/compose.md', 'Starting');
  const replacing = new Section('deploy/compose.md', 'Replacing a volume');
  const inFolder = (script: string) => guest.run(`cd deploy/compose\n${script}`);
  const listed = await guest.run([CLONE, ...starting.blocks].join('\n'));
  assert.deepEqual(listed.match(/(?<=started, )keel-\d/g)?.sort(), ['keel-0', 'keel-1', 'keel-2']);
  const addresses = ADDRESSES.map((address) => starting.inline(address));
  await guest.eventually(`${ETCDCTL} put greeting hello`);
  await expectGreeting(guest, addresses);

  await guest.reboot();
  await expectGreeting(guest, addresses);

  await guest.eventually(
    `cd deploy/compose; [ $(${replacing.inline('docker compose ps')} | grep -c '(healthy)') = 3 ]`,
  );
  const idOfSecond = async () => /^\w+(?=, started, keel-1)/m.exec(await guest.run(`${ETCDCTL} member list`))?.[0];
  const lostId = await idOfSecond();
  await inFolder(replacing.blocks.join('\n'));
  await expectGreeting(guest, addresses);
  assert(![undefined, lostId].includes(await idOfSecond()), 'keel-1 has not rejoined with a new ID');

  await inFolder(starting.inline('docker compose down'));
  assert.equal(await guest.run('docker volume list --quiet | wc -l'), '3');
  await inFolder(starting.inline('docker compose down --volumes'));
  assert.equal(await guest.run('docker volume list --quiet'), '');
}

export async function composePageWithTls(guest: Guest): Promise<void> {
  const section = new Section('deploy/compose.md', 'Starting with TLS');
  await guest.run([CLONE, 'cd deploy/compose', ...section.blocks].join('\n'));
  const file = (name: string) => `deploy/compose/${section.inline(name)}`;
  const stranger = `--cacert=${file('ca.crt')}`;
  const client = `${stranger} --cert=${file('client.crt')} --key=${file('client.key')}`;
  await guest.eventually(`${ETCDCTL} ${client} put greeting hello`);
  await expectGreeting(guest, ADDRESSES, client);
  assert.notEqual((await guest.attempt(`etcdctl ${stranger} get greeting`)).status, 0);
}

async function expectGreeting(guest: Guest, addresses: readonly string[], flags = ''): Promise<void> {
  for (const address of addresses) {
    const get = `${ETCDCTL} ${flags} --endpoints=${address} get greeting --print-value-only 2>/dev/null`;
    assert.equal(await guest.eventually(get), 'hello');
  }
}
