/** Starts a container's processes from its spec. */
import { randomBytes } from 'node:crypto';
import { chmod, chown, mkdir, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { Pod } from '../../api/api-types.js';
import type { ControllerContext } from '../../kit/index.js';
import type { Image } from '../runtime/images.js';
import { commandOf } from '../runtime/images.js';
import type { StartRequest } from '../runtime/runtime.js';
import { RuntimeError } from '../runtime/runtime.js';
import { environmentOf, expandAll, hostnameOf } from '../spec/environment.js';
import { CONTAINER_MARK, toolsDir } from './command.js';
import { hostsFile, imageMounts, ownFolders, programMount, volumeMounts, withImageEnv } from './container-plan.js';
import { ContainerRun } from './container-run.js';
import { layMounts, ROOT_VARIABLE, rewriteMountPaths } from './folder-view.js';
import type { Namespaces } from './machine.js';
import { MACHINE_FILES } from './machine.js';
import { createEmpty, enclosingMount, placeInside } from './mount-points.js';
import { withPodNet } from './network/pod-net.js';
import { userOf } from './user.js';
import type { Mount } from './view.js';
import { clean, planView } from './view.js';
import { viewScript } from './view-script.js';

export interface ContainerOptions {
  readonly context: ControllerContext;
  /** Null if containers see the machine as it is. */
  readonly namespaces: Namespaces | null;
  /** See `canLimit` in `user.ts`. */
  readonly canLimit: boolean;
  readonly hostIp: string;
  /** Content of a pod's /etc/resolv.conf, if it can have its own; '' for the machine's. */
  readonly resolvConf: (pod: Pod) => string;
  /** Address of the cluster's DNS for Node programs, which do not need that file: `127.96.0.10:53`. */
  readonly dns?: string;
}

export interface ContainerPlace {
  /** An empty folder for this run. */
  readonly dir: string;
  readonly image: Image;
  /** Paths of volumes on this machine, by name. */
  readonly volumes: ReadonlyMap<string, string>;
  /** Process with the namespaces that the pod's containers share; null if there is none. */
  readonly holder: number | null;
  /** The pod has a network of its own. */
  readonly hasNetwork: boolean;
}

/** Command of a container, and the surroundings in which it runs. */
interface CommandSetup {
  readonly command: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  readonly workingDir: string;
  readonly view: string | null;
}

/** @throws RuntimeError CreateContainerConfigError, RunContainerError */
export async function startContainer(
  request: StartRequest,
  { dir, image, volumes, holder, hasNetwork }: ContainerPlace,
  options: ContainerOptions,
): Promise<ContainerRun> {
  const { pod, container, podIp } = request;
  const { context, namespaces, hostIp } = options;
  const self = { uid: process.getuid?.() ?? 0, gid: process.getgid?.() ?? 0 };
  const user = userOf(pod, container, self, options.canLimit);
  const own = await environmentOf({ pod, container, podIp, hostIp }, context);
  const isOnHost = pod.spec.hostNetwork === true;
  const net = {
    pod,
    podIp: isOnHost || hasNetwork ? '' : podIp,
    ...(options.dns === undefined ? {} : { dns: options.dns }),
  };
  const env = withPodNet(withImageEnv(own, image, container), net);
  const words = expandAll(commandOf(image, container.command, container.args), env);
  if (words.length === 0) throw new RuntimeError('CreateContainerError', 'no command specified');

  const mounts = [
    ...imageMounts(image),
    ...(await ownFolders(image, dir)),
    ...programMount(image, words[0], env.PATH, (path) => MACHINE_FILES.kind(path) !== null),
    ...(await volumeMounts(pod, container, volumes, env, { hasView: namespaces !== null })),
  ];
  const workingDir: string = container.workingDir || image.workingDir;
  const messageFile = join(dir, 'termination-log');
  const messagePath: string = container.terminationMessagePath ?? '/dev/termination-log';
  await writeFile(messageFile, '');
  await chmod(messageFile, 0o666);
  mounts.push({ path: messagePath, source: messageFile, readOnly: false });

  const hostname = isOnHost ? '' : hostnameOf(pod);
  const id = `process://${randomBytes(32).toString('hex')}`;
  const root = toolsDir(dir);
  await mkdir(root);
  // Without a view the container creates its working directory there.
  if (namespaces === null && user.uid !== undefined) await chown(root, user.uid, -1);
  const raw = { command: words, env, workingDir: workingDir || image.files };
  const isReadOnly = container.securityContext?.readOnlyRootFilesystem === true;
  const setting =
    namespaces === null
      ? await inFolder(raw, mounts, root, id)
      : await inView(raw, [...mounts, ...(await networkFiles(request, dir, hostname, mounts, options))], {
          root,
          isReadOnly,
          holder,
        });
  return ContainerRun.start({
    ...setting,
    ...user,
    id,
    dir,
    namespaces,
    holder,
    hostname,
    tty: container.tty === true,
    stdin: container.stdin === true,
    stdinOnce: container.stdinOnce === true,
    stopSignal: container.lifecycle?.stopSignal ?? '',
    messageFile,
    messageFromLog: container.terminationMessagePolicy === 'FallbackToLogsOnError',
    now: () => context.clock.now(),
  });
}

async function inView(
  raw: Omit<CommandSetup, 'view'>,
  mounts: readonly Mount[],
  { root, isReadOnly, holder }: { root: string; isReadOnly: boolean; holder: number | null },
): Promise<CommandSetup> {
  const workingDir = clean(raw.workingDir);
  const view = planView(mounts, [workingDir], MACHINE_FILES);
  // Volumes in memory exist only in the holder's namespace.
  const seen = view.mounts.map((one) =>
    holder === null ? one : { ...one, source: `/proc/${holder}/root${one.source}` },
  );
  for (const { path, source } of [...seen, { path: workingDir, source: '/' }]) {
    const outer = enclosingMount(path, seen);
    if (outer !== undefined)
      await placeInside(outer, path, (place) => createEmpty(place, MACHINE_FILES.kind(source) === 'file'));
  }
  return { ...raw, workingDir, view: viewScript(view, root, isReadOnly) };
}

async function inFolder(
  { command, env, workingDir }: Omit<CommandSetup, 'view'>,
  mounts: readonly Mount[],
  root: string,
  id: string,
): Promise<CommandSetup> {
  if (/\s/.test(root)) {
    // Paths in commands are changed as text, and shells would split them at spaces.
    const message = `--data-dir needs a path without spaces on this machine: mounts lie below it, at ${root}`;
    throw new RuntimeError('CreateContainerConfigError', message);
  }
  await layMounts(root, mounts);
  const paths = mounts.map(({ path }) => path);
  const here = (text: string): string => rewriteMountPaths(text, root, paths);
  const isThere = here(workingDir) === workingDir && MACHINE_FILES.kind(workingDir) === 'folder';
  return {
    command: command.map(here),
    env: {
      ...Object.fromEntries(Object.entries(env).map(([name, value]) => [name, here(value)])),
      [ROOT_VARIABLE]: root,
      [CONTAINER_MARK]: id,
    },
    workingDir: isThere ? workingDir : join(root, clean(workingDir)),
    view: null,
  };
}

/** Mounts for /etc/hosts and /etc/resolv.conf, unless the pod brings them or is on the host network. */
async function networkFiles(
  { pod, podIp }: StartRequest,
  dir: string,
  hostname: string,
  mounts: readonly Mount[],
  { resolvConf }: ContainerOptions,
): Promise<Mount[]> {
  const files: Mount[] = [];
  const texts = {
    '/etc/hosts': hostname === '' ? '' : hostsFile(pod, podIp, hostname),
    '/etc/resolv.conf': resolvConf(pod),
  };
  for (const [path, text] of Object.entries(texts)) {
    if (text === '' || mounts.some((mount) => mount.path === path)) continue;
    const source = join(dir, path.slice('/etc/'.length));
    await writeFile(source, text);
    files.push({ path, source, readOnly: false });
  }
  return files;
}
