import { spawn } from 'node:child_process';
import { randomBytes } from 'node:crypto';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { join } from 'node:path';
import { beforeAll, describe, expect, test } from 'vitest';
import type { KubeOptions } from '../../../src/kube/app/index.js';
import { onPath } from '../../support/programs/binaries.js';
import { until } from '../../support/time/until.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { skipFor } from '../../support/vitest/tiers.js';
import type { Background, Kubectl } from '../support/kubectl.js';
import { describeKubectl, kubectlBinary } from '../support/kubectl.js';

const PODS = `
apiVersion: v1
kind: Pod
metadata: {name: p}
spec:
  nodeName: here
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 0
  containers: [{name: c, image: busybox, command: [sleep, '1000'], volumeMounts: [{name: data, mountPath: /data}]}]
  volumes: [{name: data, emptyDir: {}}]
---
apiVersion: v1
kind: Pod
metadata: {name: echo, labels: {app: echo}}
spec:
  nodeName: here
  automountServiceAccountToken: false
  terminationGracePeriodSeconds: 0
  containers:
  - name: c
    image: node
    args: [-e, 'net.createServer({ allowHalfOpen: true }, (s) => s.pipe(s)).listen(7000)']
    ports: [{name: echo, containerPort: 7000}]
    readinessProbe: {tcpSocket: {port: echo}, periodSeconds: 1}
---
apiVersion: v1
kind: Service
metadata: {name: echo}
spec: {selector: {app: echo}, ports: [{port: 7, targetPort: echo}]}
---
apiVersion: v1
kind: Pod
metadata: {name: reader}
spec:
  nodeName: here
  automountServiceAccountToken: false
  restartPolicy: Never
  containers: [{name: c, image: busybox, command: [sh, -c, 'read a; echo "got $a"; exit 7'], stdin: true}]
---
apiVersion: v1
kind: Pod
metadata: {name: nowhere}
spec: {containers: [{name: c, image: x}]}
---
apiVersion: v1
kind: Pod
metadata: {name: away}
spec: {nodeName: elsewhere, containers: [{name: c, image: x}]}
`;

/** kubectl's own switches: without them it speaks SPDY, as older ones do. */
const SPDY = { KUBECTL_REMOTE_COMMAND_WEBSOCKETS: 'false', KUBECTL_PORT_FORWARD_WEBSOCKETS: 'false' };

const suites = (kubectl: () => Kubectl): void => {
  beforeAll(async () => {
    await kubectl().run(`create -f ${kubectl().file('pods.yaml', PODS)}`);
    await kubectl().run('wait --for=condition=Ready pod/p pod/echo pod/reader --timeout=100s');
  });

  test('exec: separate stdout and stderr, and the exit status', async () => {
    const ended = await kubectl().outcome(`exec p -- sh -c 'echo out; echo err >&2; exit 3'`);
    expect(ended).toMatchObject({ code: 3, stdout: 'out\n' });
    expect(ended.stderr).toMatch(/^err\n.*exit code 3\n$/s);
    const [good, bad] = await Promise.all([
      kubectl().outcome('exec p -- true'),
      kubectl().outcome(`exec p -- sh -c 'exit 255'`),
    ]);
    expect([good.code, bad.code]).toEqual([0, 255]);
  });

  test('exec -i: stdin is passed until EOF and echoed back', async () => {
    const input = randomBytes(300_000).toString('hex');
    expect(await kubectl().run('exec -i p -- cat', { stdin: input })).toBe(input);
  });

  test('exec over SPDY', async () => {
    const script = `sh -c 'cat; echo err >&2; exit 3'`;
    const ended = await kubectl().outcome(`exec -i p -- ${script}`, { stdin: 'in', env: SPDY });
    expect(ended).toMatchObject({ code: 3, stdout: 'in' });
    expect(ended.stderr).toMatch(/^err\n/);
    expect((await kubectl().refused('exec p -- no-such-program', { env: SPDY })).stderr).toContain('not found');
  });

  test('a refused stream request gives the reason', async () => {
    const said = async (line: string) => (await kubectl().refused(line)).stderr;
    const all = await Promise.all([
      said('exec p -c x -- true'),
      said('exec nowhere -- true'),
      said('exec away -- true'),
      said('exec p -- no-such-program'),
    ]);
    expect(all[0]).toContain('container x is not valid for pod p');
    expect(all[1]).toContain('pod nowhere does not have a host assigned');
    expect(all[2]).toContain('no agent of node "elsewhere" can be reached');
    expect(all[3]).toContain('executable file not found in $PATH');
  });

  test('cp in both directions', async () => {
    const { home } = kubectl();
    const bytes = randomBytes(100_000);
    mkdirSync(join(home, 'tree/deep'), { recursive: true });
    writeFileSync(join(home, 'tree/deep/file'), bytes);
    await kubectl().run(`cp ${home}/tree p:/data/there`);
    expect(await kubectl().run('exec p -- wc -c /data/there/deep/file')).toMatch(/^100000 /);
    await kubectl().run(`cp p:/data/there/deep/file ${home}/back`);
    expect(readFileSync(join(home, 'back')).equals(bytes)).toBe(true);
  });

  test('exec does not wait for background processes', async () => {
    // The background process cannot end before the last command reads from the pipe.
    await kubectl().run('exec p -- mkfifo /data/pipe');
    expect(await kubectl().run(`exec p -- sh -c 'echo alive > "$0" & echo started' /data/pipe`)).toBe('started\n');
    expect(await kubectl().run('exec p -- cat /data/pipe')).toBe('alive\n');
  });

  test('exec -it: a terminal on both sides', skipFor(!onPath('script') && 'no script on PATH'), async () => {
    const { home } = kubectl();
    const inside = `tty; until test "$(stty size)" = "31 91"; do sleep 0.1; done; echo sized; cat`;
    writeFileSync(join(home, 'type'), `stty cols 91 rows 31; ${kubectlBinary} exec -it p -- sh -c '${inside}'`);
    const typed = spawn('script', ['-qec', `sh ${home}/type`, '/dev/null'], { env: kubectl().env() });
    let said = '';
    typed.stdout.on('data', (piece) => {
      said += piece;
    });
    await until(() => /dev\/pts.*sized/s.test(said), 'a terminal of that size');
    typed.stdin.write('hello\n');
    await until(() => said.match(/hello/g)?.length === 2, 'its echo and its answer');
    typed.stdin.write('\x03');
    await new Promise((resolve) => typed.once('close', resolve));
    expect(typed.exitCode).toBe(130);
  });

  test('attach -i connects to the container until it ends', async () => {
    const { stdout } = await kubectl().outcome('attach -i reader', { stdin: 'this\n' });
    expect(stdout).toContain('got this');
  });

  test('debug adds an ephemeral container to a running pod', async () => {
    const asked = `debug p -i --image=busybox -c look --profile=general -- sh -c 'read a; echo "saw $a"; exit 5'`;
    expect((await kubectl().outcome(asked, { stdin: 'this\n' })).stdout).toContain('saw this');
    await kubectl().run(
      `wait pod p --timeout=100s --for='jsonpath={.status.ephemeralContainerStatuses[0].state.terminated.exitCode}=5'`,
    );
    expect(await kubectl().run('logs p -c look')).toBe('saw this\n');
    expect(await kubectl().field('pod p', 'status.phase')).toBe('Running');
  });

  describe('port-forward', () => {
    test('to a Service', async () => {
      const forward = kubectl().start('port-forward svc/echo :7 --address 127.0.0.1');
      try {
        const [port] = await localPorts(forward, 1);
        expect(String(await exchange(port!, Buffer.from('hello')))).toBe('hello');
      } finally {
        await forward.stop();
      }
    });

    test.each([
      ['WebSocket', {}],
      ['SPDY', SPDY],
    ])('carries many connections at once over %s, and reports a refused one', async (_, env) => {
      const forward = kubectl().start(`port-forward pod/echo :7000 :1 --address 127.0.0.1`, env);
      try {
        const [open, refused] = await localPorts(forward, 2);
        const sent = Array.from({ length: 8 }, () => randomBytes(200_000));
        const back = await Promise.all(sent.map((bytes) => exchange(open!, bytes)));
        back.forEach((bytes, i) => void expect(bytes.equals(sent[i]!)).toBe(true));
        // kubectl itself gives up after this.
        expect(await exchange(refused!, Buffer.from('x')).catch(() => Buffer.alloc(0))).toHaveLength(0);
        await forward.ended;
        expect(forward.stderr).toContain('error forwarding port 1');
        expect(forward.stderr).toMatch(/refused/i);
      } finally {
        await forward.stop();
      }
    });
  });
};

const OPTIONS: Partial<KubeOptions> = {
  node: 'process',
  nodeName: 'here',
  controllers: ['node-ipam-controller'],
  // Other tests run on this machine at the same time, and its addresses are everybody's.
  clusterCidr: `127.${128 + (process.pid % 100)}.${(process.pid >> 7) % 256}.0/24`,
};

// Elsewhere pods that are processes want addresses that somebody must add to the machine.
describe('kubectl and processes in pods', needsSystem('linux'), () => {
  describeKubectl('exec, attach, cp, port-forward', suites, OPTIONS);
});

async function localPorts(forward: Background, count: number): Promise<number[]> {
  const read = (text: string) =>
    [...text.matchAll(/^Forwarding from 127\.0\.0\.1:(\d+)/gm)].map((one) => Number(one[1]));
  await forward.until((text) => read(text).length === count);
  return read(forward.stdout);
}

/** Sends, ends, and reads to the end. */
function exchange(port: number, bytes: Buffer): Promise<Buffer> {
  return new Promise((resolve, reject) => {
    const pieces: Buffer[] = [];
    const socket = connect({ port, host: '127.0.0.1', allowHalfOpen: true }, () => socket.end(bytes));
    socket.on('data', (piece) => void pieces.push(piece));
    socket.once('end', () => resolve(Buffer.concat(pieces))).once('error', reject);
  });
}
