import { setTimeout as sleep } from 'node:timers/promises';
import { Faults } from '../../cluster/index.js';
import type { Member, Members } from './members.js';
import type { Fault, RequestLoad } from './options.js';
import type { FaultMark } from './results/result.js';
import type { Site } from './work.js';

const POLL_MS = 5;

/**
 * Gives the members the load's faults at their times, counted from now. All faults end with the load's duration at the latest, so
 * that the puts in flight get their answers and the keys can be checked. A fault that does not take place fails the run.
 */
export async function injectFaults(
  load: RequestLoad,
  site: Site,
  loadEnded: AbortSignal,
  onFault: () => void,
): Promise<FaultMark[]> {
  const { members, signal } = site;
  if (members === undefined || load.faults.length === 0) return [];
  const faults = new Faults(() => members.all);
  const began = performance.now();
  const elapsedMs = (): number => performance.now() - began;
  const second = (): number => Math.round(elapsedMs() / 10) / 100;
  const isOver = (): boolean => loadEnded.aborted || elapsedMs() >= load.durationMs;
  const marks: FaultMark[] = [];
  const affected = new Set<Member>();
  const victimOf = ({ role }: Fault): Member | undefined =>
    members.all.find((one) => !affected.has(one) && (one === members.leader) === (role === 'leader'));

  const inject = async (fault: Fault): Promise<void> => {
    while (!isOver() && (elapsedMs() < fault.atMs || victimOf(fault) === undefined)) await sleep(POLL_MS);
    if (isOver()) throw new Error(`the load ended before a ${fault.role} could be given this fault`);
    const member = victimOf(fault)!;
    const label = `${fault.kind} ${fault.role} ${member.name}`;
    const fromSecond = second();
    affected.add(member);
    onFault();
    const end = await begin(fault, member, members, faults);
    site.tell(`fault at ${fromSecond} s: ${label}`);
    while (!isOver() && elapsedMs() < 1000 * fromSecond + (fault.forMs ?? Infinity)) await sleep(POLL_MS);
    marks.push({ label, fromSecond, toSecond: second() });
    if (signal.aborted) return;
    site.tell(`end of the fault at ${second()} s: ${label}`);
    await end();
    affected.delete(member);
  };
  const fail = (line: string) => signal.aborted || site.fail(line);
  await Promise.all(
    load.faults.map((fault) => inject(fault).catch((err) => fail(`--fault ${fault.text}: ${err.message}`))),
  );
  if (!signal.aborted) await members.ready(signal).catch((err) => fail(`after the faults, ${err.message}`));
  return marks.sort((a, b) => a.fromSecond - b.fromSecond);
}

/** @returns a function that ends the fault */
async function begin({ kind, byMs }: Fault, member: Member, members: Members, faults: Faults): Promise<() => unknown> {
  switch (kind) {
    case 'kill':
      await members.kill(member);
      return () => {
        members.spawn(member);
        // The new process must learn of the cuts and delays that still last.
        return faults.list().some((one) => one.kind !== 'pause') && faults.send();
      };
    case 'pause':
      await faults.pause(member.name);
      return () => faults.resume(member.name);
    case 'cut':
      await faults.cut(member.name);
      return () => faults.heal({ resumes: false });
    case 'slow':
    case 'slow-disk':
      await faults.slow(member.name, { byMs, disk: kind === 'slow-disk' });
      return () => faults.heal({ resumes: false });
  }
}
