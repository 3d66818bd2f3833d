import type { ChildProcess } from 'node:child_process';
import { execFile, spawn } from 'node:child_process';
import { mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { isAlive } from '../../../../../src/kube/node/host/processes.js';
import { Holder } from '../../../../../src/kube/node/process/holder.js';
import { findNamespaces } from '../../../../../src/kube/node/process/machine.js';
import { KEEL_PROGRAM, onPath } from '../../../../support/programs/binaries.js';
import { needs, skipFor } from '../../../../support/vitest/tiers.js';
import { kubectlBinary } from '../../../support/kubectl.js';

const hasFirewall = (onPath('iptables') ?? onPath('nft')) !== undefined;
const unable =
  !(hasFirewall && findNamespaces()?.shared) && 'this machine gives pods no network: needs root and iptables or nft';

const SERVER = `require('http').createServer((_, answer) => answer.end(process.env.HOSTNAME)).listen(80)`;
const DEPLOYMENT = {
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { name: 'web' },
  spec: {
    replicas: 2,
    selector: { matchLabels: { app: 'web' } },
    template: {
      metadata: { labels: { app: 'web' } },
      spec: {
        containers: [
          { name: 'c', image: 'node', args: ['-e', SERVER], readinessProbe: { tcpSocket: { port: 80 } } },
          { name: 'beside', image: 'busybox', command: ['sleep', '1000'] },
        ],
      },
    },
  },
};

/** @param file with the id and the start time of a process */
function endRecorded(file: string): void {
  const { pid, began } = JSON.parse(readFileSync(file, 'utf8'));
  if (isAlive(pid, began)) process.kill(pid, 'SIGKILL');
}

const MACHINE = '192.0.2.10';
const OUTSIDE = '198.51.100.1';
/** On another network of the machine, which does not lead from one to the other. */
const ELSEWHERE = '203.0.113.1';
/** Tells clients their address. */
const MIRROR = `require('http').createServer(({ socket }, answer) => answer.end(socket.remoteAddress))`;

/**
 * The machine here is a namespace: the real one's interfaces are not for tests to change. All other machines are a
 * second namespace.
 */
describe('pods with networks of their own', { ...needs('kubectl'), ...skipFor(unable) }, () => {
  const dir = mkdtempSync(join(tmpdir(), 'keel-pod-network-'));
  const enter = (): string[] => ['--target', String(machine.pid), '--net'];
  const run = async (...command: string[]): Promise<string> => {
    const env = { PATH: process.env.PATH, KUBECONFIG: join(dir, 'admin.kubeconfig') };
    return (await promisify(execFile)('nsenter', [...enter(), ...command], { env })).stdout;
  };
  const kubectl = (...args: string[]): Promise<string> => run(kubectlBinary as string, ...args);
  /** @param ms short only where no answer may come */
  const get = (host: string, ms = 20_000): string =>
    `fetch('http://${host}', { signal: AbortSignal.timeout(${ms}) }).then((answer) => answer.text()).then(console.log, (err) => console.log(err.cause?.code ?? err.name))`;
  /** All that a node changes outside of its pods. */
  const traces = (): Promise<string> =>
    run(
      'sh',
      '-c',
      'ip -o link | cut -d: -f2; cat /proc/sys/net/ipv4/conf/*/forwarding; iptables -S | grep keel; nft list tables | grep keel; true',
    );
  let machine: Holder;
  let outside: Holder;
  let elsewhere: Holder;
  let before: string;
  let keel: ChildProcess;

  const start = (...more: string[]): Promise<void> => startWith('--node=process', ...more);
  const startWith = async (...more: string[]): Promise<void> => {
    const flags = ['--secure-port=0', `--data-dir=${dir}`, ...more];
    const command = [process.execPath, KEEL_PROGRAM, 'kube', ...flags];
    keel = spawn('nsenter', [...enter(), ...command], { stdio: ['ignore', 'pipe', 'inherit'] });
    await new Promise<void>((resolve, reject) => {
      keel.once('exit', (code) => reject(new Error(`ended with ${code}`)));
      keel.stdout?.on('data', (chunk) => String(chunk).includes('KUBECONFIG') && resolve());
    });
  };
  const stop = async (signal: NodeJS.Signals): Promise<void> => {
    const ended = new Promise((resolve) => keel.once('exit', resolve));
    keel.kill(signal);
    await ended;
  };

  beforeAll(async () => {
    machine = await Holder.open(join(dir, 'machine.json'), ['--net'], 'ip link set lo up');
    outside = await Holder.open(
      join(dir, 'outside-machine.json'),
      ['--net'],
      `ip link add eth0 type veth peer name eth0 netns ${machine.pid}
ip addr add 192.0.2.1/24 dev eth0
ip link set lo up
ip link set eth0 up
ip route add 240.0.0.0/4 via ${MACHINE}
ip route add ${ELSEWHERE} via ${MACHINE}
ip route add local default dev lo
nsenter --target ${machine.pid} --net ip -batch - <<END
addr add ${MACHINE}/24 dev eth0
link set eth0 up
route add default via 192.0.2.1
END`,
    );
    elsewhere = await Holder.open(
      join(dir, 'elsewhere-machine.json'),
      ['--net'],
      `ip link add eth0 type veth peer name eth1 netns ${machine.pid}
ip addr add ${ELSEWHERE}/24 dev eth0
ip link set eth0 up
ip route add default via 203.0.113.10
nsenter --target ${machine.pid} --net ip -batch - <<END
addr add 203.0.113.10/24 dev eth1
link set eth1 up
END`,
    );
    before = await traces();
    await start();
  });
  afterAll(async () => {
    if (keel.exitCode === null && keel.signalCode === null) await stop('SIGTERM');
    // A test that failed leaves nothing behind either.
    for (const file of readdirSync(dir, { recursive: true, encoding: 'utf8' })) {
      if (/(run|holder|network|machine)\.json$/.test(file)) endRecorded(join(dir, file));
    }
    rmSync(dir, { recursive: true, force: true });
  });

  test('share ports with nobody, survive a kill -9 of the node, and leave nothing behind', async () => {
    const file = join(dir, 'web.json');
    await run('sh', '-c', `echo '${JSON.stringify(DEPLOYMENT).replaceAll("'", `'\\''`)}' >${file}`);
    await kubectl('apply', '-f', file);
    await kubectl('expose', 'deployment/web', '--port=80', '--type=NodePort');
    await kubectl('rollout', 'status', 'deployment/web', '--timeout=100s');
    const pods = async () => JSON.parse(await kubectl('get', 'pods', '-o', 'json')).items;
    const [one, two] = await pods();
    const { spec } = JSON.parse(await kubectl('get', 'service/web', '-o', 'json'));
    const names = [one.metadata.name, two.metadata.name];
    const fromPod = async (host: string): Promise<string> => {
      const said = await kubectl('exec', one.metadata.name, '-c', 'beside', '--', process.execPath, '-e', get(host));
      return said.trim();
    };
    const check = async (): Promise<void> => {
      for (const pod of [one, two]) {
        expect((await run(process.execPath, '-e', get(pod.status.podIP))).trim()).toBe(pod.metadata.name);
      }
      expect(await fromPod('localhost')).toBe(one.metadata.name);
      expect(await fromPod(two.status.podIP)).toBe(two.metadata.name);
      for (const host of ['web', `${one.status.hostIP}:${spec.ports[0].nodePort}`]) {
        expect(names).toContain(await fromPod(host));
      }
    };
    await check();

    // A server on the machine's localhost alone is no pod's business.
    const server = `${MIRROR}.listen(0, '127.0.0.1', function () { console.log(this.address().port); })`;
    const mirror = `${MIRROR}.listen(80, '0.0.0.0')`;
    const servers = [
      ...[outside, elsewhere].map(({ pid }) =>
        spawn('nsenter', ['--target', String(pid), '--net', process.execPath, '-e', mirror]),
      ),
      spawn('nsenter', [...enter(), process.execPath, '-e', server]),
    ];
    try {
      const port = await new Promise((resolve) => servers[2]?.stdout?.once('data', resolve));
      expect(await fromPod(OUTSIDE)).toBe(MACHINE);
      for (const host of ['localhost', MACHINE]) expect(await fromPod(`${host}:${port}`.trim())).toBe('ECONNREFUSED');
      const second = two.status.podIP.replace('127', '240');
      expect(await fromPod(ELSEWHERE)).toBe('203.0.113.10');
      for (const host of [second, ELSEWHERE]) {
        const fromOutside = ['--target', String(outside.pid), '--net', process.execPath, '-e', get(host, 1000)];
        expect((await promisify(execFile)('nsenter', fromOutside)).stdout.trim()).toBe('TimeoutError');
      }
      expect(await fromPod(second)).toBe(two.metadata.name);
    } finally {
      for (const one of servers) one.kill();
    }

    await stop('SIGKILL');
    expect(await run('ip', 'link')).toContain('keel244-0');
    await start();
    await kubectl('rollout', 'status', 'deployment/web', '--timeout=100s');
    await check();
    const { status } = (await pods())[0];
    expect(status.containerStatuses.map((container: any) => container.restartCount)).toEqual([0, 0]);

    await stop('SIGTERM');
    // The kernel removes a namespace's interfaces a moment after its last process.
    await expect.poll(traces).toBe(before);

    // Pods of a process that shared the machine's network move to their own.
    await start('--pod-network=machine');
    await kubectl('rollout', 'status', 'deployment/web', '--timeout=100s');
    await stop('SIGKILL');
    await start();
    await expect.poll(check).toBe(undefined);

    // A start without the node removes what a killed one has left, and its pods are connected again later.
    await stop('SIGKILL');
    await startWith();
    await expect.poll(traces).toBe(before);
    await stop('SIGTERM');
    await start();
    await expect.poll(check).toBe(undefined);
    await kubectl('delete', 'deployment/web');
  }, 400_000);

  test('neither block nor end forwarding that others turn on', async () => {
    const set = (value: number, ...names: string[]) =>
      run('sh', '-c', names.map((name) => `echo ${value} >/proc/sys/net/ipv4/conf/${name}/forwarding`).join(';'));
    const across = async (): Promise<string> => {
      const words = ['--target', String(outside.pid), '--net', process.execPath, '-e', get(`${ELSEWHERE}:81`, 2000)];
      return (await promisify(execFile)('nsenter', words)).stdout.trim();
    };
    const [open, closed] = ['ECONNREFUSED', 'TimeoutError'];
    const becomes = (state: string) => expect.poll(across).toBe(state);
    await becomes(closed);
    await set(1, 'all');
    await becomes(open);
    await set(0, 'all');
    await becomes(closed);
    await set(1, 'eth0', 'eth1');
    await becomes(open);
    await stop('SIGTERM');
    await becomes(open);
    await set(0, 'eth0', 'eth1');
    expect(await traces()).toBe(before);
  });

  test('leave nothing behind after Ctrl-C during the start', async () => {
    const started = start().catch(() => {});
    await expect.poll(() => run('ip', 'link'), { interval: 5 }).toContain('keel244-0');
    await stop('SIGINT');
    await started;
    expect(await traces()).toBe(before);
  });
});
