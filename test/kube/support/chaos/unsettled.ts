/** Conditions after a time without faults: every status matches its spec, and nothing is left over. */
import type { KubeObject, Loose, OwnerReference } from '../../../../src/kube/api/object.js';
import type { State } from './state.js';

/** A record of an address that no Service has is taken back after a minute, by the look that servers take every three. */
const LEAK_MS = 5 * 60_000;

/** Returns a line for each finding; none if the cluster has converged. @param now ms since the epoch */
export function unsettled(state: State, now: number): string[] {
  return [
    ...state.nodes.flatMap(ofNode),
    ...state.pods.flatMap((pod) => ofPod(state, pod)),
    ...state.deployments.flatMap((one) => ofDeployment(state, one)),
    ...state.replicaSets.flatMap((one) => ofReplicaSet(state, one)),
    ...state.statefulSets.flatMap((one) => ofStatefulSet(state, one)),
    ...state.jobs.flatMap((one) => ofJob(state, one)),
    ...state.services.flatMap((one) => ofService(state, one)),
    ...ofAddresses(state, now),
    ...Object.values(state)
      .flat()
      .filter(({ metadata }) => metadata.deletionTimestamp !== undefined)
      .map((one) => `${title(one)} is being deleted, and stays`),
  ];
}

function title({ kind, metadata }: KubeObject): string {
  return `${kind} ${metadata.name}`;
}

/** Fields of an object that differ from the wanted values. An absent field counts as 0. */
function differing(object: KubeObject, wanted: Readonly<Record<string, unknown>>): string[] {
  const { status = {}, metadata } = object;
  const words = Object.entries(wanted)
    .filter(([name, value]) => (status[name] ?? 0) !== value)
    .map(([name, value]) => `${name} is ${status[name] ?? 0}, not ${value}`);
  if (status.observedGeneration !== metadata.generation) {
    words.push(`generation ${metadata.generation} was not looked at, but ${status.observedGeneration}`);
  }
  return words.length === 0 ? [] : [`${title(object)}: ${words.join(', ')}`];
}

const ownerOf = ({ metadata }: KubeObject): OwnerReference | undefined =>
  metadata.ownerReferences?.find((one) => one.controller === true);
const childrenOf = (all: readonly KubeObject[], owner: KubeObject): KubeObject[] =>
  all.filter((one) => ownerOf(one)?.uid === owner.metadata.uid);
const isReady = ({ status }: KubeObject): boolean =>
  (status?.conditions ?? []).some((one: Loose) => one.type === 'Ready' && one.status === 'True');
const isOver = ({ status }: KubeObject): boolean => status?.phase === 'Succeeded' || status?.phase === 'Failed';

function ofNode(node: KubeObject): string[] {
  if (!isReady(node)) return [`${title(node)} is not ready`];
  return (node.spec?.taints ?? []).map((taint: Loose) => `${title(node)} has the taint ${taint.key}:${taint.effect}`);
}

function ofPod(state: State, pod: KubeObject): string[] {
  const owner = ownerOf(pod);
  const owners = [...state.replicaSets, ...state.statefulSets, ...state.jobs];
  if (owner !== undefined && !owners.some(({ metadata }) => metadata.uid === owner.uid)) {
    return [`${title(pod)} is an orphan of ${owner.kind} ${owner.name}`];
  }
  if (!state.nodes.some(({ metadata }) => metadata.name === pod.spec.nodeName)) {
    return [`${title(pod)} is on node ${JSON.stringify(pod.spec.nodeName ?? '')}, which is not there`];
  }
  if (isOver(pod) || isReady(pod)) return [];
  return [`${title(pod)} on ${pod.spec.nodeName} is ${pod.status?.phase} and not ready`];
}

function ofDeployment(state: State, one: KubeObject): string[] {
  const { replicas } = one.spec;
  const counts = { replicas, updatedReplicas: replicas, readyReplicas: replicas, availableReplicas: replicas };
  const sets = childrenOf(state.replicaSets, one);
  const image = one.spec.template.spec.containers[0].image;
  const wrong = sets.filter(
    ({ spec }) => spec.replicas > 0 && (spec.replicas !== replicas || spec.template.spec.containers[0].image !== image),
  );
  const serving = sets.filter(({ spec }) => spec.replicas > 0).length;
  return [
    ...differing(one, { ...counts, unavailableReplicas: 0 }),
    ...wrong.map((set) => `${title(one)} has ${title(set)} at ${set.spec.replicas}`),
    ...(serving === Math.min(1, replicas) ? [] : [`${title(one)} has ${serving} ReplicaSets with pods`]),
  ];
}

function ofReplicaSet(state: State, one: KubeObject): string[] {
  const { replicas } = one.spec;
  const owner = ownerOf(one);
  const pods = childrenOf(state.pods, one).filter((pod) => !isOver(pod)).length;
  return [
    ...(state.deployments.some(({ metadata }) => metadata.uid === owner?.uid) ? [] : [`${title(one)} is an orphan`]),
    ...differing(one, { replicas, readyReplicas: replicas, availableReplicas: replicas }),
    ...(pods === replicas ? [] : [`${title(one)} wants ${replicas} pods and has ${pods}`]),
  ];
}

function ofStatefulSet(state: State, one: KubeObject): string[] {
  const { replicas } = one.spec;
  const wanted = Array.from({ length: replicas }, (_, i) => `${one.metadata.name}-${i}`);
  const names = childrenOf(state.pods, one).map(({ metadata }) => metadata.name);
  const { currentRevision, updateRevision } = one.status ?? {};
  return [
    ...differing(one, { replicas, readyReplicas: replicas, availableReplicas: replicas }),
    ...(names.sort().join() === wanted.sort().join() ? [] : [`${title(one)} has the pods ${names.join(' ')}`]),
    ...(currentRevision === updateRevision ? [] : [`${title(one)} is at ${currentRevision}, not ${updateRevision}`]),
  ];
}

function ofJob(state: State, one: KubeObject): string[] {
  const { completions } = one.spec;
  const { succeeded = 0, active = 0, conditions = [] } = one.status ?? {};
  const complete = conditions.some((each: Loose) => each.type === 'Complete' && each.status === 'True');
  if (!complete || succeeded !== completions || active !== 0) {
    return [`${title(one)}: ${succeeded} of ${completions} succeeded, ${active} active, complete: ${complete}`];
  }
  const running = childrenOf(state.pods, one).filter((pod) => !isOver(pod));
  return running.map((pod) => `${title(one)} is complete, and ${title(pod)} lives`);
}

function ofService(state: State, one: KubeObject): string[] {
  const { selector } = one.spec;
  if (selector === undefined) return [];
  const same = (each: KubeObject): boolean => each.metadata.namespace === one.metadata.namespace;
  const pods = state.pods.filter(
    (pod) => same(pod) && isReady(pod) && !isOver(pod) && pod.metadata.labels?.app === selector.app,
  );
  const wanted = addresses(pods.map(({ status }) => status.podIP));
  const endpoints = state.endpoints.filter((each) => same(each) && each.metadata.name === one.metadata.name);
  const slices = state.slices.filter(
    (each) => same(each) && each.metadata.labels?.['kubernetes.io/service-name'] === one.metadata.name,
  );
  const told = {
    Endpoints: endpoints
      .flatMap(({ subsets = [] }: Loose) => subsets.flatMap((subset: Loose) => subset.addresses ?? []))
      .map((each: Loose) => each.ip),
    EndpointSlices: slices
      .flatMap(({ endpoints: list }: Loose) => list ?? [])
      .filter((each: Loose) => each.conditions?.ready !== false)
      .flatMap((each: Loose) => each.addresses),
  };
  return Object.entries(told)
    .filter(([, list]) => addresses(list) !== wanted)
    .map(([what, list]) => `${title(one)}: its pods are at ${wanted}, its ${what} say ${addresses(list)}`);
}

function addresses(list: readonly string[]): string {
  return `[${[...list].sort().join(' ')}]`;
}

/** Records of addresses and Services agree. */
function ofAddresses({ services, addresses: records }: State, now: number): string[] {
  const had = new Map(
    services.filter(({ spec }) => spec.clusterIP !== 'None').map((one) => [one.spec.clusterIP as string, one]),
  );
  const wrong = records.filter(({ metadata, spec }) => {
    const service = had.get(metadata.name ?? '');
    if (service === undefined) return now - Date.parse(metadata.creationTimestamp ?? '') > LEAK_MS;
    return service.metadata.name !== spec.parentRef.name || service.metadata.namespace !== spec.parentRef.namespace;
  });
  const known = new Set(records.map(({ metadata }) => metadata.name));
  return [
    ...wrong.map((one) => `${title(one)} is recorded for ${one.spec.parentRef.name}, which does not have it`),
    ...[...had].filter(([ip]) => !known.has(ip)).map(([ip, one]) => `${title(one)} has ${ip}, and no record says so`),
  ];
}
