import { readdirSync } from 'node:fs';
import { chmod, mkdir, realpath } from 'node:fs/promises';
import { basename, dirname, isAbsolute, join, relative, sep } from 'node:path';
import type { Container, Pod } from '../../api/api-types.js';
import { claimNameOf } from '../../api/pod-claims.js';
import type { Image } from '../runtime/images.js';
import { RuntimeError } from '../runtime/runtime.js';
import { expand } from '../spec/environment.js';
import { identityOf, pinnedBelow } from './pinned.js';
import type { Mount } from './view.js';
import { TextVolume } from './volumes/text-volume.js';

/**
 * Mounts of a container's volumes.
 * @param volumes paths on this machine by name
 * @param options.hasView whether the container has mounts of its own, without which none is read-only
 * @throws RuntimeError CreateContainerConfigError
 */
export async function volumeMounts(
  pod: Pod,
  container: Container,
  volumes: ReadonlyMap<string, string>,
  env: Readonly<Record<string, string>>,
  { hasView }: { readonly hasView: boolean },
): Promise<Mount[]> {
  const mounts: Mount[] = [];
  for (const mount of container.volumeMounts ?? []) {
    const folder = volumes.get(mount.name);
    const volume = pod.spec.volumes?.find((one) => one.name === mount.name);
    if (folder === undefined || volume === undefined)
      throw wrong(`cannot find volume "${mount.name}" to mount into container "${container.name}"`);
    // The kubelet keeps the files of text volumes up to date.
    const readOnly =
      mount.readOnly === true || volume.persistentVolumeClaim?.readOnly === true || TextVolume.is(volume);
    // The other kinds of volumes are made for the pod, so a write to them changes nobody's data.
    if (readOnly && !hasView && (volume.hostPath || claimNameOf(pod, volume) !== undefined)) {
      throw wrong(
        `volume "${mount.name}" cannot be mounted read-only, since this node has no mount namespaces; ` +
          'use a Linux node that has them, or remove readOnly if the container may write there',
      );
    }
    const inner: string = mount.subPathExpr ? expand(mount.subPathExpr, env) : (mount.subPath ?? '');
    mounts.push({
      path: mount.mountPath,
      ...(inner === '' ? { source: folder } : await within(folder, inner)),
      readOnly,
    });
  }
  return mounts;
}

/** Mounts of an image's files. At the root each of them has its own, beside the folders of the machine. */
export function imageMounts({ files, workingDir }: Image): Mount[] {
  if (files === '' || workingDir === '') return [];
  if (workingDir !== '/') return [{ path: workingDir, source: files, readOnly: false }];
  return readdirSync(files).map((name) => ({ path: `/${name}`, source: join(files, name), readOnly: false }));
}

/** Makes the folders that a container has for itself. @param dir for this run of the container */
export async function ownFolders({ volumes }: Image, dir: string): Promise<Mount[]> {
  const mounts = volumes.map((path, i) => ({ path, source: join(dir, `volume-${i}`), readOnly: false }));
  for (const { source } of mounts) {
    await mkdir(source);
    // The container may run as any user, and a umask may be set.
    await chmod(source, 0o1777);
  }
  return mounts;
}

/**
 * Shows the program of an image where images have theirs: pods and commands name it by that path, `/manager`.
 * @param called the container's own command
 * @param isThere whether this machine has a path
 */
export function programMount(image: Image, called = '', path = '', isThere: (path: string) => boolean): Mount[] {
  const [program = ''] = image.entrypoint;
  if (!isAbsolute(program) || path.split(':').includes(dirname(program))) return [];
  const name = basename(program);
  const isCalled = isAbsolute(called) && called !== program && basename(called) === name;
  const place = isCalled ? called : `/${name}`;
  return isThere(place) || !isThere(program) ? [] : [{ path: place, source: program, readOnly: true }];
}

/** Path inside a volume, created if missing. Links cannot lead out of the volume. */
async function within(folder: string, inner: string): Promise<Pick<Mount, 'source' | 'identity'>> {
  const outside = wrong(`subPath ${JSON.stringify(inner)} is outside of its volume`);
  if (inner.startsWith('/') || inner.split('/').includes('..')) throw outside;
  const root = await realpath(folder);
  const source = await resolved(join(root, inner));
  if (source !== root && !source.startsWith(join(root, sep))) throw outside;
  const names = relative(root, source).split(sep).filter(Boolean);
  const identity = await pinnedBelow(root, names, async (_, stats) => identityOf(stats));
  if (identity === undefined) throw outside;
  return { source, identity };
}

/** Real path, as far as it exists. */
function resolved(path: string): Promise<string> {
  return realpath(path).catch(async () => join(await resolved(dirname(path)), basename(path)));
}

/** Adds variables of the image that are not set otherwise. */
export function withImageEnv(env: Record<string, string>, image: Image, container: Container): Record<string, string> {
  const own = new Set((container.env ?? []).map((one) => one.name));
  const all = { ...env };
  for (const [name, value] of Object.entries(image.env)) {
    // For these two the image's value overrides the machine's.
    if (!Object.hasOwn(env, name) || (!own.has(name) && ['PATH', 'HOME'].includes(name))) all[name] = value;
  }
  return all;
}

/** Text of `/etc/hosts`. Its first line is the kubelet's, by which programs tell it from the machine's file. */
export function hostsFile(pod: Pod, podIp: string, hostname: string): string {
  const { subdomain = '', hostAliases = [] } = pod.spec ?? {};
  const full = subdomain === '' ? '' : `${hostname}.${subdomain}.${pod.metadata.namespace}.svc.cluster.local\t`;
  const lines = [
    '# Kubernetes-managed hosts file.',
    '127.0.0.1\tlocalhost',
    '::1\tlocalhost ip6-localhost ip6-loopback',
    `${podIp}\t${full}${hostname}`,
    ...hostAliases.map(({ ip, hostnames = [] }) => `${ip}\t${hostnames.join('\t')}`),
  ];
  return `${lines.join('\n')}\n`;
}

function wrong(message: string): RuntimeError {
  return new RuntimeError('CreateContainerConfigError', message);
}
