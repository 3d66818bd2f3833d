/** Puts a failed run into words. */
import type { KubeObject } from '../../../src/kube/api/object.js';
import type { Entry, Write } from './history.js';
import { isDeleting, ownersOf, titleOf } from './objects.js';
import type { Violation } from './rules/rule.js';
import { USER } from './world/world.js';

/** A timeline has all steps and faults, but only the last writes. */
const WRITES_SHOWN = Number(process.env.KEEL_TEST_WRITES_SHOWN ?? 14);

export function describeFailure({ rule, seen }: Violation, timeline: readonly Entry[]): string {
  const entries = timeline.filter((entry) => 'text' in entry || (entry.actor !== USER && !isHeartbeat(entry)));
  const shown = new Set(entries.filter((entry) => 'actor' in entry).slice(-WRITES_SHOWN));
  const lines = [`Broken rule: ${rule.says}.`, `  seen: ${seen}`, `  in Kubernetes: ${rule.upstream}`];
  let hidden = 0;
  for (const entry of entries) {
    if ('actor' in entry && !shown.has(entry)) {
      hidden++;
      continue;
    }
    if (hidden > 0) lines.push(`${' '.repeat(13)}(${hidden} ${hidden === 1 ? 'write' : 'writes'})`);
    hidden = 0;
    lines.push(
      `${(entry.atMs / 1000).toFixed(3).padStart(9)} s  ${'text' in entry ? entry.text : describeWrite(entry)}`,
    );
  }
  return lines.join('\n');
}

function isHeartbeat(write: Write): boolean {
  return write.object.kind === 'Node' && changesOf(write) === '';
}

function describeWrite(write: Write): string {
  const { actor, before, after, object } = write;
  if (after === undefined) return `${actor} removes ${titleOf(object)}`;
  if (before !== undefined && !isDeleting(before) && isDeleting(after)) return `${actor} deletes ${titleOf(object)}`;
  const changes = changesOf(write);
  return `${actor} ${before === undefined ? 'creates' : 'updates'} ${titleOf(object)}${changes && `: ${changes}`}`;
}

function changesOf({ before, object }: Write): string {
  const old = before === undefined ? {} : factsOf(before);
  const facts = factsOf(object);
  return Object.keys({ ...facts, ...old })
    .filter((name) => (old[name] || 0) !== (facts[name] || 0))
    .map((name) => `${name}=${facts[name] || (typeof old[name] === 'number' ? 0 : 'none')}`)
    .join(' ');
}

function factsOf(object: KubeObject): Record<string, unknown> {
  const { metadata, spec = {}, status = {} } = object;
  const conditions = status.conditions ?? [];
  return {
    'spec.replicas': spec.replicas,
    image: (spec.template?.spec ?? spec).containers?.[0].image,
    node: spec.nodeName,
    taints: spec.taints?.length,
    owners: ownersOf(object)
      .map(({ name }) => name)
      .join(),
    finalizers: metadata.finalizers?.join(),
    endpoints: object.endpoints?.length,
    claim: spec.claimRef?.name,
    volume: spec.volumeName,
    used: status.used && JSON.stringify(status.used),
    lastScheduleTime: status.lastScheduleTime,
    phase: status.phase,
    uncounted: Object.values(status.uncountedTerminatedPods ?? {}).flat().length,
    ...Object.fromEntries(Object.entries(status).filter(([, value]) => typeof value === 'number')),
    ...Object.fromEntries(conditions.map((condition: Record<string, string>) => [condition.type, condition.status])),
  };
}
