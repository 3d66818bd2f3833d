/**
 * Fields of features that Kubernetes has off by default. A cluster drops them from what is written, unless the stored
 * object uses them already.
 */
import type { JobSpec, PodSpec, PodTemplateSpec } from '../../api/api-types.js';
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
const probes = (spec: PodSpec) =>
  containersOf(spec).flatMap((container) => [
    container.livenessProbe,
    container.readinessProbe,
    container.startupProbe,
  ]);
const hooks = (spec: PodSpec) =>
  containersOf(spec).flatMap(({ lifecycle }) => [lifecycle?.postStart, lifecycle?.preStop]);

/** Structs that stand for one file of a volume. */
function files(spec: PodSpec): Holder[] {
  const sources = [...(spec.volumes ?? []), ...projections(spec)];
  const lists = sources.flatMap(({ secret, configMap, downwardAPI }) => [secret, configMap, downwardAPI]);
  return [
    ...lists.flatMap((list): Holder[] => list?.items ?? []),
    ...projections(spec).flatMap((each) => [each.serviceAccountToken, each.clusterTrustBundle, each.podCertificate]),
  ];
}

const OF_PODS: GatedFields<PodSpec> = {
  schedulingGroup: (spec) => [spec],
  evictionResponders: (spec) => [spec],
  stopSignal: (spec) => containersOf(spec).map(({ lifecycle }) => lifecycle),
  bindMountOptions: (spec) => containersOf(spec).flatMap(({ volumeMounts = [] }) => volumeMounts),
  protocol: (spec) => [...probes(spec), ...hooks(spec)].map((handler) => handler?.httpGet),
  mode: (spec) => [
    ...probes(spec).map((probe) => probe?.grpc),
    ...(spec.volumes ?? []).map(({ emptyDir }) => emptyDir),
  ],
  defaultUser: ({ volumes = [] }) =>
    volumes.flatMap((each) => [each.secret, each.configMap, each.downwardAPI, each.projected]),
  user: files,
};

export function dropGatedOfPod(spec: PodSpec, old?: PodSpec): void {
  const signalled = containersOf(spec).filter(({ lifecycle }) => lifecycle?.stopSignal !== undefined);
  dropGated(OF_PODS, spec, old);
  for (const container of signalled) if (Object.keys(container.lifecycle!).length === 0) delete container.lifecycle;
}

export function dropGatedOfTemplate(template: PodTemplateSpec | undefined, old?: PodTemplateSpec): void {
  if (template) dropGatedOfPod(template.spec, old?.spec);
}

const OF_JOBS: GatedFields<JobSpec> = { scheduling: (spec) => [spec] };

export function dropGatedOfJob(spec: JobSpec, old?: JobSpec): void {
  dropGated(OF_JOBS, spec, old);
  dropGatedOfTemplate(spec.template, old?.template);
}
