// @module-tag extended

import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync } from 'node:fs';
import { createServer } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import {
  CONFIG_MAPS,
  EVENTS,
  PERSISTENT_VOLUME_CLAIMS,
  PERSISTENT_VOLUMES,
  PODS,
} from '../../../../src/kube/kit/index.js';
import { findNamespaces } from '../../../../src/kube/node/process/machine.js';
import { freePorts } from '../../../support/network/ports.js';
import { untilPasses } from '../../../support/time/until.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { skipFor } from '../../../support/vitest/tiers.js';
import { ProcessWorld } from './process-world.js';

const sh = (script: string, more: object = {}) => ({ command: ['sh', '-c', script], ...more });
const once = { restartPolicy: 'Never' };

/** Whether a process has this word in its command line. */
function isRunning(word: string): boolean {
  return readdirSync('/proc').some((pid) => {
    try {
      return readFileSync(`/proc/${pid}/cmdline`, 'latin1').split('\0').includes(word);
    } catch {
      return false;
    }
  });
}

const isLinux = process.platform === 'linux';
const isRoot = process.getuid?.() === 0;
const asRoot = skipFor(!isRoot && 'it needs root');
const hasNamespaces = findNamespaces() !== null;
const modes = [
  {
    mode: 'with a view of their own',
    namespaces: true,
    missing: hasNamespaces ? '' : 'there are no namespaces here',
  },
  { mode: 'in folders', namespaces: false, missing: isLinux ? '' : 'it needs Linux' },
];
const first = modes.find(({ missing }) => missing === '');

for (const { mode, namespaces, missing } of modes)
  describe(`containers ${mode}`, skipFor(missing), () => {
    let world: ProcessWorld;
    beforeAll(async () => {
      world = await ProcessWorld.start({ namespaces });
    });
    afterAll(() => world?.stop());

    test('servers have all ports of their addresses for themselves', async () => {
      const server = `require('http').createServer((_, answer) => answer.end(process.env.WHO)).listen(8080)`;
      const readinessProbe = { httpGet: { port: 8080 }, periodSeconds: 1 };
      const names = ['one', 'two'];
      for (const name of names) {
        await world.pod(name, {
          image: 'node:20',
          args: ['-e', server],
          env: [{ name: 'WHO', value: name }],
          readinessProbe,
        });
      }
      for (const name of names) {
        const { status } = await world.ready(name);
        expect(await (await fetch(`http://${status.podIP}:8080`)).text()).toBe(name);
      }
    });

    test("only ports on which a pod's own programs listen can be reached", needsSystem('linux'), async () => {
      const [own = 0, everywhere = 0, local = 0] = await freePorts(3);
      const strangers = [createServer().listen(everywhere, '0.0.0.0'), createServer().listen(local, '127.0.0.1')];
      // Without the module that would put it at the pod's address.
      const server = `require('http').createServer((_, answer) => answer.end('mine')).listen(${own}, '127.0.0.1')`;
      await world.pod('alone', sh(`exec env -u NODE_OPTIONS node -e "${server}"`));
      const { metadata } = await world.ready('alone');
      const dial = (port: number) => world.kubelet.runtime.dial(metadata.uid, port);
      const socket = await untilPasses(() => dial(own));
      socket.write('GET / HTTP/1.0\r\n\r\n');
      expect(await text(socket)).toMatch(/mine$/);
      for (const port of [everywhere, local]) await expect(dial(port)).rejects.toThrow('connection refused');
      for (const stranger of strangers) stranger.close();
    });

    test('volumes are mounted, and nothing is created on the machine', async () => {
      const metadata = { name: 'settings', namespace: 'default' };
      await world.world.create(CONFIG_MAPS, {
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata,
        data: { a: 'A', b: 'B' },
      });
      const volumes = [
        { name: 'settings', configMap: { name: 'settings' } },
        { name: 'shared', emptyDir: {} },
      ];
      const volumeMounts = [
        { name: 'settings', mountPath: '/etc/keel-test' },
        { name: 'settings', mountPath: '/etc/keel-test.b', subPath: 'b' },
        { name: 'shared', mountPath: '/keel-test/data' },
        { name: 'shared', mountPath: '/usr/share/keel-test/html', subPathExpr: '$(WHO)/html' },
      ];
      const script = `
      cat /etc/keel-test/a /etc/keel-test.b
      echo page >/usr/share/keel-test/html/index && cat /keel-test/data/me/html/index
      (echo x >/etc/keel-test/a) 2>/dev/null && echo written
      cat $FILE; pwd`;
      const env = [
        { name: 'WHO', value: 'me' },
        { name: 'FILE', value: '/etc/keel-test/a' },
      ];
      const more = { volumeMounts, env, workingDir: '/keel-test/data' };
      await world.pod('volumes', sh(script, more), { ...once, volumes });
      expect((await world.ended('volumes')).exitCode).toBe(0);
      const lines = (await world.lines('volumes')).join('|');
      // Without a view of its own nobody keeps it from writing.
      if (namespaces) expect(lines).toBe('ABpage|A/keel-test/data');
      else expect(lines).toMatch(/^ABpage\|written\|x\|\/.*\/root\/keel-test\/data$/);
      for (const path of ['/etc/keel-test', '/keel-test', '/usr/share/keel-test']) expect(existsSync(path)).toBe(false);
    });

    test('a read-only claim or host path is never written: without a view of its own, the container does not start', async () => {
      const path = mkdtempSync(join(tmpdir(), 'keel-read-only-'));
      onTestFinished(() => rmSync(path, { recursive: true }));
      const [accessModes, storage] = [['ReadWriteMany'], { storage: '1Mi' }];
      await world.world.create(PERSISTENT_VOLUMES, {
        apiVersion: 'v1',
        kind: 'PersistentVolume',
        metadata: { name: 'kept' },
        spec: { accessModes, capacity: storage, hostPath: { path } },
      });
      const claim: any = await world.world.create(PERSISTENT_VOLUME_CLAIMS, {
        apiVersion: 'v1',
        kind: 'PersistentVolumeClaim',
        metadata: { name: 'kept', namespace: 'default', annotations: { 'pv.kubernetes.io/bind-completed': 'yes' } },
        spec: { accessModes, resources: { requests: storage }, volumeName: 'kept' },
      });
      const claims = world.world.client.resource(PERSISTENT_VOLUME_CLAIMS);
      await claims.update('default', { ...claim, status: { phase: 'Bound' } }, 'status');
      const run = (name: string, volume: object, readOnly: boolean) => {
        const volumeMounts = [{ name: 'v', mountPath: '/keel-test', readOnly }];
        const spec = { ...once, nodeName: 'here', volumes: [{ name: 'v', ...volume }] };
        return world.pod(name, sh(`touch /keel-test/${name}`, { volumeMounts }), spec);
      };
      await run('ro-path', { hostPath: { path } }, true);
      await run('ro-mount', { persistentVolumeClaim: { claimName: 'kept' } }, true);
      await run('ro-claim', { persistentVolumeClaim: { claimName: 'kept', readOnly: true } }, false);
      await run('writable', { persistentVolumeClaim: { claimName: 'kept' } }, false);
      await world.ended('writable');
      for (const name of ['ro-path', 'ro-mount', 'ro-claim']) {
        const stateOf = (pod: any) => pod.status.containerStatuses?.[0].state;
        const isRejected = (pod: any) => stateOf(pod)?.waiting?.reason === 'CreateContainerConfigError';
        const pod = await world.until(name, (one) => isRejected(one) || stateOf(one)?.terminated !== undefined);
        expect.soft(isRejected(pod), name).toBe(!namespaces);
      }
      expect(readdirSync(path)).toEqual(['writable']);
    });

    if (namespaces)
      test('a read-only root leaves volumes writable', async () => {
        const script = 'for at in / /tmp /usr/bin /data; do touch $at/keel-test 2>/dev/null && echo $at; done';
        const securityContext = { readOnlyRootFilesystem: true };
        const volumeMounts = [{ name: 'data', mountPath: '/data' }];
        const volumes = [{ name: 'data', emptyDir: {} }];
        await world.pod('read-only', sh(script, { securityContext, volumeMounts }), { ...once, volumes });
        await world.ended('read-only');
        expect(await world.lines('read-only')).toEqual(['/data']);
      });

    test('a pod that only a kubelet would refuse runs, with a warning', async () => {
      const securityContext = { sysctls: namespaces ? [] : [{ name: 'vm.max_map_count', value: '1' }] };
      await world.pod('excused', { ...sh('true'), image: 'busybox:1+2' }, { ...once, securityContext });
      expect(await world.ended('excused')).toMatchObject({ exitCode: 0 });
      await world.world.until('the warnings', async () => {
        const events = await world.world.list(EVENTS, 'default');
        const own = events.filter((one) => one.involvedObject.name === 'excused');
        return own.filter(({ reason }) => reason === 'KubeletWouldRefuse').length === (namespaces ? 1 : 2);
      });
    });

    if (namespaces)
      test('a pod has kernel settings of its own', asRoot, async () => {
        const sysctls = [{ name: 'kernel.shm_rmid_forced', value: '1' }];
        await world.pod('set', sh('cat /proc/sys/kernel/shm_rmid_forced'), { ...once, securityContext: { sysctls } });
        await world.ended('set');
        expect(await world.lines('set')).toEqual(['1']);
        expect(readFileSync('/proc/sys/kernel/shm_rmid_forced', 'utf8')).toBe('0\n');
      });

    if (namespaces)
      test('an emptyDir in memory is shared by the containers of a pod', asRoot, async () => {
        const volumes = [{ name: 'm', emptyDir: { medium: 'Memory', sizeLimit: '1Mi' } }];
        const volumeMounts = [{ name: 'm', mountPath: '/cache' }];
        const first = { name: 'first', image: 'busybox', ...sh('echo kept >/cache/file', { volumeMounts }) };
        const script = 'cat /cache/file; stat -f -c "%T %b" /cache; stat -c %a /cache';
        await world.pod('memory', sh(script, { volumeMounts }), { ...once, volumes, initContainers: [first] });
        await world.ended('memory');
        expect(await world.lines('memory')).toEqual(['kept', 'tmpfs 256', '777']);
      });

    if (namespaces)
      test('root in a container has the rights that its security context leaves', asRoot, async () => {
        const script = 'grep -E "^(CapBnd|NoNewPrivs|Groups)" /proc/self/status';
        const rights = async (name: string, securityContext: object): Promise<string> => {
          await world.pod(name, sh(script, { securityContext }), { ...once, securityContext: { fsGroup: 4321 } });
          await world.ended(name);
          return (await world.lines(name)).join(' ').replace(/\s+/g, ' ');
        };
        expect(await rights('usual', {})).toBe('Groups: 4321 CapBnd: 00000000a80425fb NoNewPrivs: 0');
        const few = {
          capabilities: { drop: ['ALL'], add: ['CHOWN'] },
          allowPrivilegeEscalation: false,
          runAsUser: 7,
        };
        expect(await rights('few', few)).toBe('Groups: 4321 CapBnd: 0000000000000001 NoNewPrivs: 1');
        expect(await rights('privileged', { privileged: true })).toMatch(/CapBnd: 0*1ff/);
      });

    test('commands run in a container, with and without a terminal', async () => {
      await world.pod('shell', sh('sleep 1000', { env: [{ name: 'A', value: 'a  b' }], workingDir: '/tmp' }));
      await world.ready('shell');
      expect(await world.exec('shell', ['sh', '-c', 'echo "$A"; pwd; echo e >&2; exit 4'])).toEqual({
        status: 4,
        stdout: 'a  b\n/tmp\n',
        stderr: 'e\n',
      });
      expect(await world.exec('shell', ['cat'], { input: 'in' })).toEqual({ status: 0, stdout: 'in', stderr: '' });
      expect(await world.exec('shell', ['keel-nothing', 'x'])).toEqual({
        status: 127,
        stdout: '',
        stderr: 'exec: "keel-nothing": executable file not found in $PATH\n',
      });
      const typed = await world.exec('shell', ['sh'], { tty: true, input: 'tty; exit 5\n' });
      expect(typed).toMatchObject({ status: 5, stdout: expect.stringContaining('/dev/pts/') });
    });

    test('a deleted pod ends within its grace period, with all its processes', async () => {
      // Odd numbers, to be told from those of others.
      const at = namespaces ? 77 : 78;
      const script = `sleep 10${at}1 & setsid sleep 10${at}2 & trap '' TERM; sleep 10${at}3; sleep 10${at}3`;
      await world.pod('stubborn', sh(script));
      await world.ready('stubborn');
      const all = [1, 2, 3].map((i) => `10${at}${i}`);
      await expect.poll(() => all.filter(isRunning)).toEqual(all);
      await world.delete('stubborn', 1);
      await world.gone('stubborn');
      expect(all.filter(isRunning)).toEqual([]);
    });

    test('a restarted node adopts running containers, and ends those of deleted pods', async () => {
      const at = namespaces ? 79 : 80;
      await world.pod('kept', sh(`sleep 10${at}1`));
      await world.pod('unwanted', sh(`sleep 10${at}2`));
      const [kept] = [await world.ready('kept'), await world.ready('unwanted')];
      await world.kubelet.stop();
      await world.delete('unwanted', 0);
      expect([1, 2].map((i) => isRunning(`10${at}${i}`))).toEqual([true, true]);
      world.world.startControllers([world.node]);
      await expect.poll(() => isRunning(`10${at}2`)).toBe(false);
      expect(isRunning(`10${at}1`)).toBe(true);
      expect((await world.ready('kept')).status.containerStatuses).toEqual(kept.status.containerStatuses);
    });

    // What follows is the same whatever a container sees.
    if (mode !== first?.mode) return;

    test('a container that hangs is restarted', async () => {
      const server = `require('http').createServer((_, answer) => { answer.end(); setImmediate(() => { for (;;); }) }).listen(8080)`;
      const livenessProbe = { httpGet: { port: 8080 }, periodSeconds: 1, failureThreshold: 1 };
      // It has answered once by the time that its life is asked for.
      const startupProbe = { ...livenessProbe, failureThreshold: 30 };
      await world.pod('hanging', { image: 'node:20', command: ['node', '-e', server], startupProbe, livenessProbe });
      const again = await world.until('hanging', (pod) => pod.status?.containerStatuses?.[0].restartCount >= 1);
      expect(again.status.containerStatuses[0].lastState.terminated.exitCode).toBe(143);
      await world.delete('hanging', 0);
    });

    test('exit codes are those of Kubernetes', async () => {
      // Two dollars are one, as everywhere in a command.
      const scripts = { zero: 'true', three: 'exit 3', killed: 'kill -9 $$$$', crashed: 'kill -SEGV $$$$' };
      for (const [name, script] of Object.entries(scripts)) await world.pod(name, sh(script), once);
      const ends = await Promise.all(Object.keys(scripts).map((name) => world.ended(name)));
      expect(ends.map(({ exitCode, reason }) => [exitCode, reason])).toEqual([
        [0, 'Completed'],
        [3, 'Error'],
        [137, 'Error'],
        [139, 'Error'],
      ]);
    });

    test('a container above its memory limit is OOMKilled', async () => {
      const resources = { limits: { memory: '100Mi' } };
      const args = ['-e', 'const all = []; setInterval(() => all.push(Buffer.alloc(3e7, 1)), 50)'];
      await world.pod('greedy', { image: 'node', args, resources }, once);
      expect(await world.ended('greedy')).toMatchObject({ exitCode: 137, reason: 'OOMKilled' });
    });

    test('a resize changes the memory limit of a running container', async () => {
      const resources = (memory: string) => ({ requests: { memory: '8Mi' }, limits: { memory } });
      const args = ['-e', 'globalThis.kept = Buffer.alloc(5e7, 1); setInterval(() => {}, 1000)'];
      await world.pod('resized', { image: 'node', args, resources: resources('1Gi') }, once);
      await world.ready('resized');
      const spec = { containers: [{ name: 'c', resources: resources('20Mi') }] };
      await world.world.client
        .resource(PODS)
        .patch('default', 'resized', 'strategic', { spec }, { subresource: 'resize' });
      expect(await world.ended('resized')).toMatchObject({ reason: 'OOMKilled' });
    });

    test('termination messages are reported', async () => {
      await world.pod('told', sh('echo log; echo for you >/dev/termination-log; exit 1'), once);
      const fallback = { terminationMessagePolicy: 'FallbackToLogsOnError' };
      await world.pod('logged', sh('echo first; echo last; exit 1', fallback), once);
      expect((await world.ended('told')).message).toBe('for you\n');
      expect((await world.ended('logged')).message).toBe('first\nlast\n');
    });

    test('logs of the current and the previous run, and followed to the end', async () => {
      await world.pod('talker', sh('echo one; echo two >&2; sleep 0.5; printf three; exit 1'));
      await world.until('talker', (pod) => pod.status?.containerStatuses?.[0].restartCount >= 1);
      const all = ['one', 'two', 'three'];
      expect(await world.lines('talker', { follow: true })).toEqual(all);
      expect(await world.lines('talker', { previous: true })).toEqual(all);
      expect(await world.lines('talker', { previous: true, tailLines: 2 })).toEqual(['two', 'three']);
      await world.delete('talker');
    });

    test('a terminal has the given size, and can be resized', async () => {
      await world.pod('sized', sh('sleep 1000'));
      const { metadata } = await world.ready('sized');
      const command = ['sh', '-c', 'while sleep 0.1; do stty size; done'];
      const session = await world.kubelet.runtime.run(metadata.uid, {
        container: 'c',
        command,
        stdin: true,
        tty: true,
      });
      let said = '';
      session.stdout.on('data', (chunk) => (said += chunk));
      session.resize(90, 30);
      await expect.poll(() => said).toContain('30 90');
      // Of many at once the last counts.
      for (let rows = 31; rows <= 40; rows++) session.resize(120, rows);
      await expect.poll(() => said).toMatch(/(40 120\r\n){5}$/);
      session.close();
      expect(await session.exited).toBeGreaterThan(128);
    });

    test("attach connects to the container's own process", async () => {
      const attach = async (name: string, tty: boolean) => {
        const { metadata } = await world.ready(name);
        return world.kubelet.runtime.run(metadata.uid, { container: 'c', command: [], stdin: true, tty });
      };
      await world.pod('reader', sh('cat; exit 6', { stdin: true, stdinOnce: true }), once);
      await world.pod('typed', { stdin: true, tty: true }, once);
      const reader = await attach('reader', false);
      reader.stdin?.end('hello\n');
      let said = '';
      for await (const chunk of reader.stdout) said += chunk;
      expect([said, await reader.exited]).toEqual(['hello\n', 6]);
      const typed = await attach('typed', true);
      typed.stdin?.write('echo $((40 + 2)); exit 7\n');
      said = '';
      for await (const chunk of typed.stdout) said += chunk;
      expect([said, await typed.exited]).toEqual([expect.stringContaining('42\r\n'), 7]);
    });

    test('a container that cannot be started gives the reason', async () => {
      await world.pod('unknown', { image: 'nginx:1.25' });
      await world.pod('never', { image: 'nginx:1.25', imagePullPolicy: 'Never' });
      await world.pod('nothing', { command: ['keel-nothing'] });
      const waiting = async (name: string): Promise<any> => {
        const has = (pod: any) => /^(Err|Run)/.test(pod.status?.containerStatuses?.[0].state.waiting?.reason);
        return (await world.until(name, has)).status.containerStatuses[0].state.waiting;
      };
      expect(await waiting('unknown')).toMatchObject({
        reason: 'ErrImagePull',
        message: expect.stringContaining('start keel kube with --images FILE, and in that file a line as "nginx: {'),
      });
      expect((await waiting('never')).reason).toBe('ErrImageNeverPull');
      expect(await waiting('nothing')).toEqual({
        reason: 'RunContainerError',
        message: 'failed to start the container: exec: "keel-nothing": executable file not found in $PATH',
      });
    });
  });
