/**
 * Fields of features that Kubernetes has off by default. A cluster drops them from what is written, unless the stored
 * object uses them already.
 */
import type { PodSpec, PodTemplateSpec } from '../../api/api-types.js';
import { containersOf } from './core/pod/containers.js';

type Holder = object | undefined;
/** By name of the field, the structs of an object that may have it. */
export type GatedFields<T> = Readonly<Record<string, (object: T) => readonly Holder[]>>;

export function dropGated<T>(table: GatedFields<T>, object: T, old: T | undefined): void {
  for (const [name, holdersOf] of Object.entries(table)) {
    const has = (holder: Holder): holder is object => holder != null && name in holder;
    const holders = holdersOf(object).filter(has);
    if (holders.length === 0 || (old !== undefined && holdersOf(old).some(has))) continue;
    for (const holder of holders) Reflect.deleteProperty(holder, name);
  }
}

const projections = ({ volumes = [] }: PodSpec) => volumes.flatMap(({ projected }) => projected?.sources ?? []);

const OF_PODS: GatedFields<PodSpec> = {
  hostnameOverride: (spec) => [spec],
  restartPolicy: (spec) => {
    const sidecars = new Set(spec.initContainers?.filter(({ restartPolicy }) => restartPolicy === 'Always'));
    return containersOf(spec).filter((container) => !sidecars.has(container));
  },
  restartPolicyRules: containersOf,
  stopSignal: (spec) => containersOf(spec).map(({ lifecycle }) => lifecycle),
  fileKeyRef: (spec) => containersOf(spec).flatMap(({ env = [] }) => env.map(({ valueFrom }) => valueFrom)),
  clusterTrustBundle: projections,
  podCertificate: projections,
};

export function dropGatedOfPod(spec: PodSpec, old?: PodSpec): void {
  const signalled = containersOf(spec).filter(({ lifecycle }) => lifecycle?.stopSignal !== undefined);
  dropGated(OF_PODS, spec, old);
  for (const container of signalled) if (Object.keys(container.lifecycle!).length === 0) delete container.lifecycle;
  const images = new Set(spec.volumes?.filter(({ image }) => image).map(({ name }) => name));
  if (images.size === 0 || old?.volumes?.some(({ image }) => image)) return;
  // A volume of an image goes as a whole, with its mounts.
  keepItems(spec, 'volumes', ({ image }) => !image);
  for (const container of containersOf(spec)) keepItems(container, 'volumeMounts', ({ name }) => !images.has(name));
}

export function dropGatedOfTemplate(template: PodTemplateSpec | undefined, old?: PodTemplateSpec): void {
  if (template) dropGatedOfPod(template.spec, old?.spec);
}

function keepItems<K extends string, T extends { [name in K]?: object[] }>(
  holder: T,
  list: K,
  keeps: (item: NonNullable<T[K]>[number]) => boolean,
): void {
  const kept = holder[list]?.filter(keeps);
  if (kept?.length) holder[list] = kept as T[K];
  else delete holder[list];
}
