/** The steps of a trial, in their order. */

import { once } from 'node:events';
import { hex } from '../../base/util/bytes/hex.js';
import { messageOf } from '../../base/util/thrown.js';
import type { TrialRecord } from './directory.js';
import { TrialDirectory } from './directory.js';
import type { Etcd } from './etcd.js';
import type { Report } from './events.js';
import { Guard } from './guard.js';
import type { Facts } from './inspect.js';
import { inspect, needsOf, refusalOf, watchedQuotaOf } from './inspect.js';
import type { LearnerParts } from './learner.js';
import { Learner } from './learner.js';
import { catchUp, observe } from './observe.js';
import type { Output } from './output.js';
import type { PeerOptions, PeerPort } from './peer-port.js';
import { awaitDials, checkPeers, openPeerPort } from './peer-port.js';
import type { PlanOptions } from './plan.js';
import { planOf } from './plan.js';
import type { Findings } from './report.js';
import { reportOf } from './report.js';
import { TrialError } from './trial-error.js';

export interface TrialOptions extends PeerOptions, PlanOptions {
  readonly isConfirmed: boolean;
  readonly debug: boolean;
}

interface TrialParts extends LearnerParts {
  readonly options: TrialOptions;
  readonly stop: AbortSignal;
}

/** @throws Error with a message for the user */
export async function runTrial(
  options: TrialOptions,
  etcd: Etcd,
  output: Output,
  stop: AbortSignal,
): Promise<Report['verdict']> {
  const directory = new TrialDirectory(options.dataDir);
  try {
    const parts = { options, etcd, output, stop, directory };
    await removeLeftovers(parts);
    const facts = await inspect(etcd, directory);
    const refusal = refusalOf(facts);
    if (refusal !== null) throw new TrialError(refusal);
    const port = await openPeerPort(options, facts, directory.dataPath);
    await checkPeers(port, facts);
    output.emit({ type: 'plan', ...planOf(facts, { ...options, advertisePeerUrls: port.advertisePeerUrls }) });
    await confirm(parts);
    return await joinAndLeave(parts, facts, port);
  } finally {
    output.progress.clear();
    directory.release();
  }
}

async function removeLeftovers(parts: TrialParts): Promise<void> {
  const record = parts.directory.readRecord();
  if (record === null) return parts.directory.clear();
  parts.output.step(`An earlier trial in ${parts.directory.path} did not finish. Removing what it has left.`);
  await new Learner(parts, record).leave();
  parts.output.step("The earlier trial's member and its copy of the data are gone.\n");
}

async function confirm({ options, output, stop }: TrialParts): Promise<void> {
  const isConfirmed =
    options.isConfirmed || stop.aborted || (await Promise.race([output.confirm(), once(stop, 'abort')]));
  if (stop.aborted) throw new TrialError('the trial was interrupted before it joined the cluster');
  if (!isConfirmed) throw new TrialError('the trial has not joined the cluster; answer y, or give --yes');
}

async function joinAndLeave(parts: TrialParts, facts: Facts, port: PeerPort): Promise<Report['verdict']> {
  const { etcd, options, output, stop } = parts;
  const guard = new Guard(etcd, watchedQuotaOf(facts), options.commandTimeoutMs);
  guard.start();
  const learner = new Learner(parts, recordOf(facts, port));
  let findings: Findings | null = null;
  const errors: string[] = [];
  try {
    output.step(`Added the learner ${await learner.add()}.`);
    await awaitDials(port, facts, stop);
    await port.probe.close();
    const observing = { ...parts, learner, guard, running: await learner.start() };
    await catchUp(observing, facts);
    output.step('The learner has caught up.');
    findings = await observe(observing, facts);
  } catch (err) {
    errors.push(messageOf(err));
  }
  guard.stop();
  try {
    await learner.leave();
    output.step('The cluster has no member of the trial any more, and the copy of the data is deleted.');
  } catch (err) {
    errors.push(messageOf(err));
  }
  const report = findings && reportOf(facts, findings);
  if (report !== null) await output.report(report);
  if (report === null || errors.length > 0) throw new TrialError(errors.join('\nError: '));
  return report.verdict;
}

function recordOf(facts: Facts, { listenPeerUrls, advertisePeerUrls }: PeerPort): TrialRecord {
  return {
    clusterId: hex(facts.clusterId),
    peers: facts.members.map(({ id, name, peerUrls }) => ({ id: hex(id), name, peerUrls })),
    listenPeerUrls,
    advertisePeerUrls,
    // The machine may be a member's own, so the learner leaves it half of the free memory.
    memoryBudget: Math.max(needsOf(facts).memoryBytes, Math.floor(facts.freeMemoryBytes / 2)),
  };
}
