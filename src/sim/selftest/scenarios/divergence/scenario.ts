/**
 * Members diverge among other faults. Nothing of a diverged state may leave its member after the verdict, and no repair may cost the quorum.
 * A step does nothing where these promises could not hold, so any steps can be left out to shrink a failure.
 */
import { majority } from '../../../../base/util/majority.js';
import { Rng } from '../../../../base/util/rng.js';
import { AlarmAction, makePutRequest } from '../../../../base/wire/index.js';
import { AS_ROOT } from '../../../caller.js';
import type { SimNode } from '../../../env/node.js';
import { HarnessFailure } from '../harness.js';
import { LIVING_LEASE, MARKED_KEY, MARKED_LEASE } from './clients.js';
import { DivergenceHarness, hasAlarm, hasKey, hasMark, isJudged } from './harness.js';

type Action = (harness: DivergenceHarness, rng: Rng) => void;

const IGNORE = { ok: () => {}, fail: () => {} };

/** Makes a member apply its next entry together with a mark. */
function mark({ member }: SimNode, kind: 'key' | 'lease'): void {
  const { applier, mvcc, lessor } = member!.inside;
  const apply = applier.apply.bind(applier);
  applier.apply = (entries) => {
    applier.apply = apply;
    if (kind === 'key') mvcc.applyPut({ ...makePutRequest(), key: MARKED_KEY });
    else {
      lessor.revoke(LIVING_LEASE);
      lessor.grant(MARKED_LEASE, 3600);
    }
    return apply(entries);
  };
}

function moveLeader({ cluster }: DivergenceHarness, to: SimNode): void {
  cluster.leader()?.enter(({ inside }) => to.member && inside.raft.transferLeadership(to.member.memberId));
}

function restart(harness: DivergenceHarness, node: SimNode, onDiskDamage: 'repair' | 'stop'): void {
  harness.note(`${node.name} restarts with --on-disk-damage=${onDiskDamage}`);
  node.crash('process');
  node.configure({ onDiskDamage });
  node.start();
}

/** Picks a running member, most often one in quarantine. */
function pickMember({ running }: DivergenceHarness, rng: Rng): SimNode {
  const judged = running.filter(isJudged);
  return rng.pick(judged.length > 0 && rng.chance(7, 8) ? judged : running);
}

const STEPS = {
  diverge(harness, rng) {
    // A verdict needs a majority of sound members, and a member that is behind could get the diverged state before the verdict.
    const spare = Math.max(0, harness.sound.length - majority(harness.members.length));
    const victims = rng.shuffle(harness.sound).slice(0, Math.min(spare, rng.between(1, 2)));
    const [first] = victims;
    if (first === undefined) return;
    if (rng.chance(1, 2)) moveLeader(harness, first);
    harness.pass(100);
    const kind = rng.pick(['key', 'lease'] as const);
    harness.note(
      `${victims.map(({ name }) => name).join(' and ')}: a marked ${kind} appears; ${harness.cluster.leader()?.name} leads`,
    );
    harness.marksAllowedUntil = Number.POSITIVE_INFINITY;
    for (const victim of victims) {
      harness.victims.add(victim);
      mark(victim, kind);
    }
    harness.until(`${first.name} applies an entry`, () => hasMark(first));
    if (rng.chance(1, 2)) {
      harness.note(`${first.name} is asked for a snapshot in the backup`);
      first.enter((member) => member.backupNow(AS_ROOT, IGNORE));
    }
    harness.awaitVerdicts(victims);
  },
  stop(harness, rng) {
    const canStop = (node: SimNode) => harness.canServe(harness.running.filter((other) => other !== node));
    const candidates = rng.shuffle(rng.chance(3, 4) ? harness.sound : harness.running);
    for (const node of candidates.slice(0, rng.between(1, 3))) {
      if (!canStop(node)) continue;
      harness.note(`${node.name} loses power, and stays down`);
      harness.down.add(node);
      node.crash('none');
    }
    // The log of a member in quarantine advises this restart.
    const [judged] = harness.running.filter(isJudged);
    if (judged !== undefined && rng.chance(2, 3)) restart(harness, judged, 'repair');
  },
  start(harness, rng) {
    const [node] = rng.shuffle([...harness.down]);
    if (node === undefined) return;
    harness.note(`${node.name} starts again`);
    harness.down.delete(node);
    node.start();
  },
  restart: (harness, rng) => restart(harness, pickMember(harness, rng), rng.pick(['repair', 'stop'])),
  elect(harness, rng) {
    const node = pickMember(harness, rng);
    harness.note(`leadership is moved to ${node.name}`);
    for (let left = 3; left > 0; left--) {
      moveLeader(harness, node);
      harness.pass(400);
    }
  },
  wait: (harness) => harness.pass(2500),
} satisfies Record<string, Action>;

/** The only member must raise CORRUPT if it has diverged, and write no backup until the operator accepts its state. */
function checkLastMember(harness: DivergenceHarness, node: SimNode, needsAlarm: () => boolean): void {
  harness.until(`${node.name} serves as the only member`, () => node.ready && !isJudged(node));
  if (hasAlarm(node) !== needsAlarm())
    throw new HarnessFailure(`the only member serves ${hasAlarm(node) ? 'with a false' : 'without the'} alarm CORRUPT`);
  if (hasAlarm(node)) {
    const { objects } = harness.cluster;
    const before = new Set(objects.objects.keys());
    harness.pass(4000);
    const written = [...objects.objects.keys()].find((name) => !before.has(name));
    if (written !== undefined) throw new HarnessFailure(`the backup gets ${written} under the alarm CORRUPT`);
    harness.note('the operator disarms the alarm');
    harness.marksAllowedUntil = Number.POSITIVE_INFINITY;
    const request = { ...node.member!.alarms()[0]!, action: AlarmAction.DEACTIVATE };
    harness.ask(node, (member, done) => member.alarm(request, AS_ROOT, done));
  }
  const before = harness.clients.acknowledged.length;
  harness.until('the only member takes writes', () => harness.clients.acknowledged.length > before + 2);
  harness.checkBackup({ mayHaveMarks: hasMark(node) });
}

const ENDINGS = {
  heal(harness) {
    for (const node of harness.running.filter(isJudged)) restart(harness, node, 'repair');
    harness.settle();
    harness.note('all members start');
    for (const node of harness.down) node.configure({ onDiskDamage: 'repair' });
    harness.down.clear();
    harness.cluster.startAll();
    harness.until('all members are repaired', () => harness.sound.length === harness.members.length);
    const keys = [...harness.clients.acknowledged];
    harness.settle();
    for (const node of harness.members) {
      const lost = keys.find((key) => !hasKey(node, key));
      if (lost !== undefined) throw new HarnessFailure(`an acknowledged write is lost: ${node.name} lacks ${lost}`);
    }
  },
  force(harness, rng) {
    const node = pickMember(harness, rng);
    harness.note(`all members are lost but ${node.name}, which starts with --force-new-cluster`);
    for (const member of harness.members) {
      member.crash('process');
      if (member !== node) harness.down.add(member);
    }
    const wasJudged = isJudged(node);
    node.configure({ forceNewCluster: true, onDiskDamage: rng.pick(['repair', 'stop']) });
    node.start();
    checkLastMember(harness, node, () => wasJudged);
  },
  shrink(harness, rng) {
    const last = pickMember(harness, rng);
    const [remover] = harness.sound.filter((node) => node !== last);
    if (remover === undefined) return;
    const idOf = (node: SimNode) => remover.member!.members().find(({ name }) => name === node.name)!.id;
    // The members that are down go first, since the others may be needed for the quorum.
    const others = [...harness.down, ...harness.running].filter((node) => node !== last && node !== remover);
    for (const node of [...others, remover]) {
      harness.note(`${node.name} is removed`);
      harness.down.add(node);
      harness.ask(remover, (member, done) => member.memberRemove(idOf(node), AS_ROOT, done));
      node.crash('process');
      harness.members = harness.members.filter((member) => member !== node);
      if (node !== remover) harness.settle();
    }
    checkLastMember(harness, last, () => hasMark(last) || (harness.victims.has(last) && hasAlarm(last)));
  },
} satisfies Record<string, Action>;

export interface DivergenceStep {
  readonly kind: keyof typeof STEPS;
  readonly seed: number;
}

/** Draws a run. `play` throws if a check fails, and gives `note` what happens in words. */
export function drawDivergence(seed: number) {
  const rng = new Rng(seed).split('divergence');
  const size = rng.pick([3, 3, 5]);
  const ending = rng.pick(['heal', 'heal', 'force', 'force', 'shrink'] as const);
  const kinds = Object.keys(STEPS) as DivergenceStep['kind'][];
  const later = Array.from({ length: rng.between(1, 5) }, () => rng.pick([...kinds, 'stop', 'stop', 'stop'] as const));
  return {
    setting: `a cluster of ${size} members with a backup`,
    steps: ['diverge' as const, ...later].map((kind): DivergenceStep => ({ kind, seed: rng.u32() })),
    play(steps: readonly DivergenceStep[], note = (_text: string): void => {}): void {
      const harness = new DivergenceHarness(new Rng(seed).split('divergence cluster'), size, note);
      harness.begin();
      for (const step of steps) {
        STEPS[step.kind](harness, new Rng(step.seed));
        harness.settle();
      }
      harness.checkBackup();
      harness.settle();
      ENDINGS[ending](harness, new Rng(seed).split('divergence ending'));
    },
  };
}

/** @returns what went wrong and the steps that led to it, for a report */
export function divergenceScenario(seed: number): string | null {
  const { steps, play } = drawDivergence(seed);
  const story: string[] = [];
  try {
    play(steps, (text) => story.push(text));
    return null;
  } catch (err) {
    return [err instanceof HarnessFailure ? err.message : (err as Error).stack, ...story].join('\n  ');
  }
}
