/** Runs a workload on Keel and on another server, and confirms what a busy machine could have caused. */
import type { Finding, Verdict } from './judge.js';
import { judge } from './judge.js';
import type { PlayOptions, Server, StepResult } from './stage.js';
import { Stage } from './stage.js';
import type { Action, Workload } from './workload.js';
import { WATCH, writes } from './workload.js';

interface Played extends Verdict {
  readonly keel: readonly StepResult[];
  readonly other: readonly StepResult[];
}

export interface Comparison extends Played {
  /** What a second run did not show again. */
  readonly unconfirmed: readonly Finding[];
}

export interface CompareOptions {
  readonly keel: Server;
  readonly other: Server;
  readonly withCosts: boolean;
}

type Play = (options: PlayOptions) => Promise<Played>;

export const isOutcome = ({ kind }: Finding): boolean => kind === 'wrong' || kind === 'unserved';

export async function compare(workload: Workload, { keel, other, withCosts }: CompareOptions): Promise<Comparison> {
  const findings: Finding[] = [];
  const unconfirmed: Finding[] = [];

  const first = await withStages(workload, [keel, other], async (play) => {
    const played = await play({ lastStep: workload.steps.length, withCosts });
    // The same members measure a cost again. By then Node has compiled the code, which a member pays for only once.
    const costs = withCosts ? ofKind('cost', played.findings) : [];
    const warm = costs.length > 0 ? (await play({ lastStep: lastStepOf(costs), withCosts })).findings : [];
    for (const cost of costs) {
      const again = inStepOf(cost, ofKind('cost', warm));
      if (again) findings.push({ ...again, text: `${again.text}; on new members ${cost.text}` });
      else unconfirmed.push(cost);
    }
    return played;
  });
  findings.push(...ofKind('wrong', first.findings));

  const unservedAgain = async (doubts: readonly Finding[], again: Workload, server: Server): Promise<Finding[]> => {
    if (doubts.length === 0) return [];
    const options = { lastStep: lastStepOf(doubts), withCosts: false };
    return ofKind('unserved', (await withStages(again, [keel, server], (play) => play(options))).findings);
  };
  const unserved = ofKind('unserved', first.findings);
  const repeated = await unservedAgain(unserved, workload, other);
  for (const doubt of unserved) (inStepOf(doubt, repeated) ? findings : unconfirmed).push(doubt);

  // The other server may fit into the budget without the memory that earlier reads have left, and with a thriftier collector.
  const excused = ofKind('excused', first.findings);
  const unexcused = await unservedAgain(excused, withoutOtherReads(workload, excused), { ...other, isFrugal: true });
  for (const excuse of excused) findings.push(inStepOf(excuse, unexcused) ?? excuse);

  return { ...first, findings: findings.sort((a, b) => a.step - b.step), unconfirmed };
}

function withoutOtherReads(workload: Workload, findings: readonly Finding[]): Workload {
  const lasts = (action: Action): boolean => writes(action) || action.rpc === WATCH;
  const steps = workload.steps.map((step, at) =>
    findings.some((one) => one.step === at + 1) ? step : step.filter(lasts),
  );
  return { ...workload, steps };
}

function ofKind(kind: Finding['kind'], findings: readonly Finding[]): Finding[] {
  return findings.filter((finding) => finding.kind === kind);
}

function inStepOf({ step }: Finding, findings: readonly Finding[]): Finding | undefined {
  return findings.find((finding) => finding.step === step);
}

function lastStepOf(findings: readonly Finding[]): number {
  return Math.max(...findings.map(({ step }) => step));
}

/** Starts both servers, and gives `body` a function that plays the workload on both at the same time. */
async function withStages<T>(workload: Workload, servers: [Server, Server], body: (play: Play) => Promise<T>) {
  const starts = servers.map((server) => Stage.start(workload, server));
  try {
    const [keelStage, otherStage] = (await Promise.all(starts)) as [Stage, Stage];
    return await body(async (options) => {
      const [keel, other] = await Promise.all([keelStage.play(options), otherStage.play(options)]);
      return { ...judge(workload, keel, other), keel, other };
    });
  } finally {
    await Promise.allSettled(starts.map(async (stage) => (await stage).stop()));
  }
}
