// @module-tag extended
/** A pod that runs as another user gets nothing done with the rights of the node. */

import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { CONFIG_MAPS } from '../../../../src/kube/kit/index.js';
import { ContainerRun } from '../../../../src/kube/node/process/container-run.js';
import { findNamespaces, MACHINE_FILES } from '../../../../src/kube/node/process/machine.js';
import { planView } from '../../../../src/kube/node/process/view.js';
import { viewScript } from '../../../../src/kube/node/process/view-script.js';
import { giveToGroup } from '../../../../src/kube/node/process/volumes/ownership.js';
import { onPath } from '../../../support/programs/binaries.js';
import { skipFor } from '../../../support/vitest/tiers.js';
import { ProcessWorld } from './process-world.js';

const namespaces = findNamespaces();
const NOBODY = 65534;
const TOOLS = ['setpriv', 'unshare', 'nsenter', 'mount', 'mkdir', 'mv', 'hostname', 'script', 'sed', 'stty'];
const securityContext = { runAsUser: NOBODY, allowPrivilegeEscalation: false, capabilities: { drop: ['ALL'] } };

describe('a pod of an unprivileged user', skipFor(!namespaces?.shared && 'it needs root, to make namespaces'), () => {
  let world: ProcessWorld;
  /** Folder of the machine that only root can enter. */
  let closed: string;
  beforeAll(async () => {
    closed = realpathSync(mkdtempSync(join(tmpdir(), 'keel-closed-')));
    world = await ProcessWorld.start();
  });
  afterAll(async () => {
    await world?.stop();
    rmSync(closed, { recursive: true, force: true });
  });
  const waiting = async (name: string): Promise<string> => {
    const messageOf = (pod: any) => pod.status?.containerStatuses?.[0].state.waiting?.message;
    return messageOf(await world.until(name, (pod) => messageOf(pod) !== undefined));
  };

  test('gives no tool of the node its PATH, variables or mounts: at the start, in exec, probes and hooks', async () => {
    const tool = `#!/bin/sh\necho "$0" >>${closed}/ran\n`;
    const data = Object.fromEntries(TOOLS.map((name) => [name, tool]));
    await world.world.create(CONFIG_MAPS, {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'tools', namespace: 'default' },
      data,
    });
    const covered = TOOLS.flatMap((subPath) => {
      const mountPath = onPath(subPath);
      return mountPath === undefined ? [] : [{ name: 'tools', subPath, mountPath }];
    });
    const exec = { command: ['/bin/true'] };
    const container = {
      command: ['/bin/sleep', '1000'],
      securityContext,
      tty: true,
      stdin: true,
      // With these the loader of each program creates a file, if it may.
      env: Object.entries({ PATH: '/tools', LD_DEBUG: 'libs', LD_DEBUG_OUTPUT: `${closed}/loader` }).map(
        ([name, value]) => ({ name, value }),
      ),
      volumeMounts: [{ name: 'tools', mountPath: '/tools' }, ...covered],
      readinessProbe: { exec, periodSeconds: 1, timeoutSeconds: 30 },
      lifecycle: { postStart: { exec } },
    };
    await world.pod('tools', container, {
      volumes: [{ name: 'tools', configMap: { name: 'tools', defaultMode: 0o555 } }],
    });
    await world.ready('tools');
    for (const tty of [false, true]) {
      const { stdout } = await world.exec('tools', ['/bin/cat', '/proc/self/status'], { tty });
      expect(stdout).toMatch(/^Uid:\s+65534\s+65534\s+65534/m);
      expect(stdout.match(/^Cap\w+:\s+0+\s*$/gm)).toHaveLength(5);
    }
    expect(readdirSync(closed)).toEqual([]);
  });

  test("starts with a hostPath that contains the node's own folder", async () => {
    const volumeMounts = [{ name: 'host', mountPath: '/host' }];
    const volumes = [{ name: 'host', hostPath: { path: world.world.plane.dir } }];
    await world.pod('around', { command: ['sleep', '1000'], securityContext, volumeMounts }, { volumes });
    expect((await world.ready('around')).status.phase).toBe('Running');
  });

  test('cannot begin in a working directory that is closed to its user', async () => {
    mkdirSync(join(closed, 'open'), { recursive: true });
    await world.pod('inside', { command: ['ls'], securityContext, workingDir: join(closed, 'open') });
    expect(await waiting('inside')).toMatch(/Permission denied|can't cd/);
  });

  test('has no mount point and no subPath created behind a link in its volume', async () => {
    const volumeMounts = [{ name: 'v', mountPath: '/v' }];
    const spec = {
      volumes: ['v', 'w'].map((name) => ({ name, emptyDir: {} })),
      initContainers: [
        { name: 'link', image: 'busybox', command: ['ln', '-s', closed, '/v/link'], securityContext, volumeMounts },
      ],
    };
    const nested = [...volumeMounts, { name: 'w', mountPath: '/v/link/made' }];
    await world.pod('nested', { command: ['true'], securityContext, volumeMounts: nested }, spec);
    await world.pod(
      'part',
      { command: ['true'], securityContext, volumeMounts: [{ ...volumeMounts[0], subPath: 'link/made' }] },
      spec,
    );
    expect(await waiting('nested')).toContain('does not exist');
    expect(await waiting('part')).toContain('outside of its volume');
    expect(existsSync(join(closed, 'made'))).toBe(false);
  });

  test('cannot put links in the place of the sources of its later mounts', async () => {
    mkdirSync(join(closed, 'open'), { recursive: true });
    writeFileSync(join(closed, 'open', 'secret'), '');
    // The first volume covers the folder with all its volumes, and has a link with the name of the second.
    const volumes = join('/.machine', world.world.plane.dir, 'a place', 'nodes', 'here', 'pods');
    const link = `mkdir -p /a/$UID/volumes && ln -s /.machine${closed}/open /a/$UID/volumes/b`;
    const env = [{ name: 'UID', valueFrom: { fieldRef: { fieldPath: 'metadata.uid' } } }];
    const first = { name: 'a', mountPath: '/a' };
    const volumeMounts = [
      { ...first, mountPath: volumes },
      { name: 'b', mountPath: '/b' },
    ];
    await world.pod(
      'covering',
      { command: ['ls', '-A', '/b', '/'], securityContext, volumeMounts },
      {
        restartPolicy: 'Never',
        automountServiceAccountToken: false,
        volumes: ['a', 'b'].map((name) => ({ name, emptyDir: {} })),
        initContainers: [
          { name: 'link', image: 'busybox', command: ['sh', '-c', link], env, securityContext, volumeMounts: [first] },
        ],
      },
    );
    expect((await world.ended('covering')).exitCode).toBe(0);
    expect((await world.lines('covering')).join()).not.toMatch(/secret|\.mount-/);
  });

  test('does not start if its subPath has become another folder since it was checked', async () => {
    const dir = mkdtempSync(join(closed, 'run-'));
    const mount = { path: '/v', source: dirname(closed), readOnly: false, identity: '1:1' };
    const view = viewScript(planView([mount], [], MACHINE_FILES), join(dir, 'root'));
    const rest = { id: 'x', hostname: '', stopSignal: '', messageFile: '', now: Date.now };
    const flags = { tty: false, stdin: false, stdinOnce: false, messageFromLog: false };
    const run = ContainerRun.start({
      ...rest,
      ...flags,
      dir,
      namespaces,
      holder: null,
      view,
      command: ['/bin/true'],
      env: {},
      workingDir: '/',
    });
    await expect(run).rejects.toThrow('a subPath was replaced');
  });

  test('gets nothing behind a link for its fsGroup', async () => {
    const [volume, file] = [mkdtempSync(join(closed, 'volume-')), join(closed, 'file')];
    writeFileSync(file, '');
    chmodSync(file, 0o600);
    symlinkSync(file, join(volume, 'link'));
    await giveToGroup(volume, NOBODY);
    expect([statSync(volume).gid, statSync(file).gid, statSync(file).mode & 0o777]).toEqual([NOBODY, 0, 0o600]);
  });
});
