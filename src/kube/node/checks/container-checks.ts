/** What a kubelet with containerd refuses in the spec of one container. */
import { posix } from 'node:path';
import type { Container, EnvVar, Pod, VolumeMount } from '../../api/api-types.js';
import { amountsOf } from '../../api/resource-amounts.js';
import type { Finding } from '../runtime/finding.js';
import { fieldValue } from '../spec/downward.js';
import { imageNameError } from './image-name.js';
import { isTooLittleMemory, TOO_LITTLE_MEMORY } from './pod-checks.js';

/** The container is created, but runc cannot start it. That counts as a run which has failed. */
export const START_ERROR = 'StartError';

/** Linux passes no longer argument or variable to a program. */
const WORD_BYTES_MAX = 128 * 1024 - 1;
/** Files below /proc over which runc lets a volume be mounted. */
const PROC_FILES =
  /^\/proc\/(cpuinfo|diskstats|meminfo|stat|swaps|uptime|loadavg|slabinfo|net\/dev|sys\/kernel\/ns_last_pid|sys\/crypto\/fips_enabled)$/;
/** Stands for a value that the spec does not tell. */
const UNKNOWN = 'unknown';

/** Findings before the pull, in the names of the container's image and of the image volumes that it mounts. */
export function* imageFindings({ spec }: Pod, { image, volumeMounts = [] }: Container): Iterable<Finding> {
  const mounted = new Set(volumeMounts.map(({ name }) => name));
  const volumes = (spec.volumes ?? []).filter(({ name }) => mounted.has(name));
  for (const name of [image, ...volumes.map((volume) => volume.image?.reference)]) {
    const error = name ? imageNameError(name) : null;
    if (!name || error === null) continue;
    const quoted = JSON.stringify(name);
    const message = `Failed to apply default image tag ${quoted}: couldn't parse image name ${quoted}: ${error}`;
    yield { reason: 'InvalidImageName', message, about: { image: name } };
  }
}

/** Findings after the pull. */
export function* startFindings(pod: Pod, container: Container): Iterable<Finding> {
  for (const { subPathExpr } of container.volumeMounts ?? []) {
    const message = subPathExpr ? subPathError(subPathExpr, pod, container) : null;
    if (message !== null) yield { reason: 'CreateContainerConfigError', message };
  }
  if (isTooLittleMemory(amountsOf(container.resources?.limits).get('memory'))) yield noStart(TOO_LITTLE_MEMORY);
  const error = processError(container) ?? container.volumeMounts?.map(mountPathError).find(Boolean);
  if (error) yield noStart(error);
  // No shell splits a command, so `["sleep 60"]` names a program that has a space in its name.
  const [program] = container.command ?? [];
  if (program === '' || /\s/.test(posix.basename(program ?? ''))) {
    yield { ...noStart(`exec: ${JSON.stringify(program)}: executable file not found in $PATH`), about: 'program' };
  }
}

function noStart(why: string): Finding {
  return { reason: START_ERROR, message: `failed to create containerd task: runc create failed: ${why}` };
}

function processError({ workingDir, command = [], args = [], env = [] }: Container): string | null {
  if (workingDir && !workingDir.startsWith('/')) return 'Cwd must be an absolute path';
  const broken = env.find(({ value }) => value?.includes('\0'));
  if (broken !== undefined) return `invalid environment variable ${JSON.stringify(broken.name)}: it has a nul byte`;
  const words = [...command, ...args, ...env.map(({ name, value = '' }) => `${name}=${value}`)];
  return words.some((word) => Buffer.byteLength(word) > WORD_BYTES_MAX) ? 'argument list too long' : null;
}

function mountPathError({ mountPath }: VolumeMount): string | null {
  const path = posix.resolve('/', mountPath);
  const isRefused = path.startsWith('/proc/') && !PROC_FILES.test(path);
  return isRefused ? `${JSON.stringify(path)} cannot be mounted because it is inside /proc` : null;
}

function subPathError(expression: string, pod: Pod, { env = [], envFrom = [] }: Container): string | null {
  const variables = new Map(env.map((variable) => [variable.name, variable]));
  const missing = new Set<string>();
  const path = expression.replace(/\$\$|\$\(([^()]*)\)/g, (_, name: string | undefined) => {
    if (name === undefined) return '$';
    const variable = variables.get(name);
    const mayComeFromElsewhere = envFrom.length > 0 || /_SERVICE_|_PORT/.test(name);
    const value = variable !== undefined ? knownValue(variable, pod) : mayComeFromElsewhere ? UNKNOWN : '';
    if (value === '') missing.add(name);
    // No path is longer, and the expression may name a large variable many times.
    return value.slice(0, 4096);
  });
  if (missing.size > 0) return `missing value for ${[...missing].sort().join(', ')}`;
  if (path.startsWith('/')) return `error SubPath \`${path}\` must not be an absolute path`;
  return path.split('/').includes('..') ? `unable to provision SubPath \`${path}\`: must not contain '..'` : null;
}

function knownValue({ value = '', valueFrom }: EnvVar, pod: Pod): string {
  if (valueFrom === undefined) return value;
  const { fieldRef } = valueFrom;
  return fieldRef ? fieldValue(pod, fieldRef.fieldPath, { podIp: UNKNOWN, hostIp: UNKNOWN }) : UNKNOWN;
}
