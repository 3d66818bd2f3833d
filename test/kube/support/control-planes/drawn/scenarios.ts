/** Draws the life of one workload or other object. A scenario must not depend on a choice that Kubernetes leaves to chance. */
import { Rng } from '../../../../../src/base/util/rng.js';
import type { Stage } from '../stage.js';
import { budget, namespace, quota } from './policies.js';
import { cronJob, expiringJob } from './schedules.js';
import type { Step } from './steps.js';
import { ephemeralVolume, volume } from './storage.js';
import { claimSpec, POOL, some, WORKING_IMAGES, Workload } from './workload.js';

export function drawScenario(seed: number, stage: Stage): Step[] {
  const rng = new Rng(seed);
  const workloads = [deployment, deployment, replicaSet, statefulSet, statefulSet, daemonSet, job, job, job];
  const others = [volume, volume, volume, ephemeralVolume, quota, quota, budget, cronJob, expiringJob, namespace];
  return rng.pick([...workloads, ...others])(rng, stage);
}

function deployment(rng: Rng): Step[] {
  const web = new Workload(rng, 'Deployment', 'web');
  const [maxSurge, maxUnavailable] = rng.pick([
    ['25%', '25%'],
    [1, 0],
    [0, 1],
    [1, 1],
    [2, '50%'],
  ]);
  const create = web.create({
    replicas: rng.between(1, 5),
    revisionHistoryLimit: rng.pick([0, 1, 10]),
    strategy: rng.chance(1, 5) ? { type: 'Recreate' } : { rollingUpdate: { maxSurge, maxUnavailable } },
  });
  let paused = false;
  const pauseOrResume = () => {
    paused = !paused;
    return web.patch({ paused });
  };
  const life = some(
    rng,
    () => web.rollOut(),
    () => web.rollOut(),
    () => web.scale(),
    () => web.disturbPod(),
    pauseOrResume,
  );
  return [create, ...web.maybeExpose(), ...life, ...web.maybeDelete(create)];
}

function replicaSet(rng: Rng): Step[] {
  const web = new Workload(rng, 'ReplicaSet', 'web');
  const create = web.create({ replicas: rng.between(1, 4) });
  const life = some(
    rng,
    () => web.scale(),
    () => web.disturbPod(),
  );
  return [create, ...web.maybeExpose(), ...life, ...web.maybeDelete(create)];
}

function statefulSet(rng: Rng): Step[] {
  const db = new Workload(rng, 'StatefulSet', 'db');
  const retention = () => rng.pick(['Retain', 'Delete']);
  const rolling = () => ({ type: 'RollingUpdate', rollingUpdate: { partition: rng.pick([0, 0, 1, 2]) } });
  const spec = {
    replicas: rng.between(1, 4),
    serviceName: 'front',
    ordinals: { start: rng.pick([0, 0, 2]) },
    revisionHistoryLimit: rng.pick([0, 10]),
    podManagementPolicy: rng.pick(['OrderedReady', 'Parallel']),
    updateStrategy: rng.chance(1, 4) ? { type: 'OnDelete' } : rolling(),
    volumeClaimTemplates: rng.chance(1, 2) ? [{ metadata: { name: 'data' }, spec: claimSpec('1Gi') }] : [],
    persistentVolumeClaimRetentionPolicy: { whenDeleted: retention(), whenScaled: retention() },
  };
  // The scheduler would wait for the claims, which no volume serves.
  const create = db.create(spec, { nodeName: `${POOL}-node` });
  const life = some(
    rng,
    () => db.rollOut(),
    () => db.rollOut(),
    () => db.scale(),
    () => db.disturbPod(),
    () => db.patch({ updateStrategy: rolling() }),
  );
  // Keel adopts the claims of an unready pod at once. In an ordered set, Kubernetes waits until the pod is ready.
  const adoptsAlike =
    spec.podManagementPolicy === 'Parallel' || spec.persistentVolumeClaimRetentionPolicy.whenDeleted === 'Retain';
  return [create, ...db.maybeExpose(), ...life, ...(adoptsAlike ? db.maybeDelete(create) : db.maybeDelete())];
}

function daemonSet(rng: Rng, stage: Stage): Step[] {
  const agent = new Workload(rng, 'DaemonSet', 'agent');
  const names = ['a', 'b', 'c'];
  const updateStrategy = rng.pick([
    { type: 'OnDelete' },
    { rollingUpdate: { maxUnavailable: 1 } },
    { rollingUpdate: { maxUnavailable: '50%' } },
    { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } },
  ]);
  const create = agent.create({ updateStrategy }, { nodeSelector: { stage: stage.name } });
  const changeNode = (): Step[] => {
    const effect = rng.pick([undefined, 'NoSchedule', 'NoExecute']);
    const labels = { stage: rng.chance(1, 4) ? 'none' : stage.name };
    const patch = { metadata: { labels }, spec: { taints: effect ? [{ key: 'k', effect }] : [] } };
    const change: Step = { do: 'patch', kind: 'Node', name: stage.own(rng.pick(names)), patch };
    if (effect !== 'NoSchedule') return [change];
    // Kubernetes counts a misscheduled pod only at the next change of the DaemonSet (syncNodeUpdate).
    const touch = { metadata: { labels: { touched: String(rng.u32()) } } };
    return [
      { ...change, mayDiffer: true },
      { do: 'patch', kind: 'DaemonSet', name: 'agent', patch: touch },
    ];
  };
  // A rollout gets stuck on a random node, so no step may single out a node or a pod after a broken image.
  const life = rng.chance(1, 3)
    ? some(rng, () => agent.rollOut())
    : some(
        rng,
        () => agent.rollOut(WORKING_IMAGES),
        changeNode,
        () => ({ do: 'evict', pod: rng.below(3) }),
      );
  return [{ do: 'add-nodes', names }, create, ...life, ...agent.maybeDelete()];
}

function job(rng: Rng): Step[] {
  const batch = new Workload(rng, 'Job', 'batch');
  const isIndexed = rng.chance(2, 3);
  const isPerIndex = isIndexed && rng.chance(2, 3);
  const action = rng.pick(isPerIndex ? ['Ignore', 'FailJob', 'FailIndex'] : ['Ignore', 'FailJob']);
  const rules = [
    { action: 'Ignore', onPodConditions: [{ type: 'DisruptionTarget' }] },
    { action, onExitCodes: { operator: 'In', values: [42] } },
  ];
  const spec = {
    selector: undefined,
    completionMode: isIndexed ? 'Indexed' : 'NonIndexed',
    completions: isIndexed || rng.chance(2, 3) ? rng.between(1, 4) : undefined,
    parallelism: rng.between(1, 3),
    ...(isPerIndex
      ? { backoffLimitPerIndex: rng.below(3), maxFailedIndexes: rng.pick([undefined, 1]) }
      : { backoffLimit: rng.below(4) }),
    ...(rng.chance(1, 2) ? { podFailurePolicy: { rules } } : { podReplacementPolicy: rng.pick([undefined, 'Failed']) }),
    ...(isIndexed &&
      rng.chance(1, 4) && { successPolicy: { rules: [rng.pick([{ succeededCount: 1 }, { succeededIndexes: '0' }])] } }),
  };
  // A missing service account gets every pod rejected.
  const create = batch.create(spec, {
    restartPolicy: 'Never',
    serviceAccountName: rng.chance(1, 12) ? 'missing' : 'default',
  });
  const exit = (code: number) => (): Step => ({ do: 'exit', pod: rng.below(3), code });
  // An Indexed Job only grows, because it would lose a random index otherwise.
  const scale = () => batch.patch({ parallelism: isIndexed ? 3 : rng.below(4) });
  const life = some(rng, exit(0), exit(0), exit(1), exit(42), () => ({ do: 'evict', pod: rng.below(3) }), scale);
  if (rng.chance(1, 4)) life.splice(rng.below(3), 0, batch.patch({ suspend: true }), batch.patch({ suspend: false }));
  if (rng.chance(1, 3)) life.push(batch.patch({ activeDeadlineSeconds: 1 }));
  return [create, ...life, ...batch.maybeDelete()];
}
