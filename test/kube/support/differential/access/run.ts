/** Compares who may do what on Keel and on the judge, or on Keel and in a record of the judge. */
import { createHash } from 'node:crypto';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { Rng } from '../../../../../src/base/util/rng.js';
import type { Report } from '../run.js';
import { emptyReport, note } from '../run.js';
import type { Client } from '../servers.js';
import { Server } from '../servers.js';
import { FOLDER } from '../variants.js';
import type { DefaultRoles } from './default-roles.js';
import { grantsBeyond, readDefaultRoles } from './default-roles.js';
import type { Trial } from './draw.js';
import { drawTrial, REQUESTS_PER_USER } from './draw.js';
import type { Outcome, Verdict } from './play.js';
import { playTrials } from './play.js';
import type { Scene } from './scene.js';
import { setScene } from './scene.js';

const RECORD = join(FOLDER, 'access', 'recorded.json');
const SAMPLE = { count: 2000, seed: 1 };
const USERS_PER_ROUND = 100;
const LETTERS: Record<Verdict, string> = { allowed: 'y', forbidden: 'n', failed: '-' };

interface Recorded {
  readonly version: string;
  /** Hash of the trials. */
  readonly drawn: string;
  /** A letter for each request, and a word for each user. */
  readonly verdicts: string;
  readonly roles: DefaultRoles;
}

function drawTrials(scene: Scene, count: number, seed: number): Trial[] {
  const length = Math.ceil(count / REQUESTS_PER_USER);
  return Array.from({ length }, (_, i) => drawTrial(new Rng(seed).split(i), scene, `user-${i}`));
}

const hashOf = (trials: readonly Trial[]): string => createHash('sha1').update(JSON.stringify(trials)).digest('hex');

async function play(server: Client, scene: Scene, trials: readonly Trial[]): Promise<Outcome[]> {
  const outcomes: Outcome[] = [];
  for (let i = 0; i < trials.length; i += USERS_PER_ROUND)
    outcomes.push(...(await playTrials(server, scene, trials.slice(i, i + USERS_PER_ROUND))));
  return outcomes;
}

function noteRoles(report: Report, theirs: DefaultRoles, ours: DefaultRoles): void {
  for (const grant of grantsBeyond(ours, theirs)) note(report, 'DefaultRoles', grant, [`allows: ${grant}`]);
  for (const grant of grantsBeyond(theirs, ours)) note(report, 'DefaultRoles', grant, [`stricter: ${grant}`]);
}

function noteVerdicts(report: Report, trials: readonly Trial[], theirs: Outcome[], ours: Outcome[]): void {
  const steps = trials.flatMap(({ requests, ...trial }) => requests.map((request) => ({ request, trial })));
  for (const [i, { request, trial }] of steps.entries()) {
    const [their, our] = [theirs[i]!, ours[i]!];
    if (their.verdict === 'allowed') report.accepted++;
    const name = our.verdict === 'allowed' ? 'allows' : our.verdict === 'forbidden' ? 'stricter' : 'fails';
    const what = 'verb' in request ? `${request.verb} ${request.resource}/${request.subresource}` : request.path;
    const difference = `${name}: ${what} where the judge says ${their.verdict} [${our.detail}] [${their.detail}]`;
    const step = `${JSON.stringify(request)} of ${JSON.stringify(trial)}`;
    note(report, 'Access', step, their.verdict === our.verdict ? [] : [difference]);
  }
}

export async function compareAccess(count: number, seed: number): Promise<Report> {
  const flags = seed % 2 === 0 ? ['--enable-admission-plugins=OwnerReferencesPermissionEnforcement'] : [];
  const open = async (starting: Promise<Server>) => {
    const server = await starting;
    return { server, roles: await readDefaultRoles(server), scene: await setScene(server) };
  };
  const [judge, keel] = await Promise.all([
    open(Server.judge(undefined, flags)),
    open(Server.keel(undefined, ['--controllers=', ...flags])),
  ]);
  const trials = drawTrials(keel.scene, count, seed);
  const [theirs, ours] = await Promise.all([judge, keel].map(({ server, scene }) => play(server, scene, trials)));
  const pairs = new Map<string, number>();
  for (const [i, { verdict }] of theirs!.entries()) {
    const pair = `${verdict} by the judge, ${ours![i]!.verdict} by Keel`;
    pairs.set(pair, (pairs.get(pair) ?? 0) + 1);
  }
  for (const [pair, times] of [...pairs].sort()) console.log(`${String(times).padStart(6)} ${pair}`);
  const report = emptyReport();
  noteRoles(report, judge.roles, keel.roles);
  noteVerdicts(report, trials, theirs!, ours!);
  return report;
}

export async function recordAccess(): Promise<void> {
  // The draws follow Keel's discovery, since the gate has no other.
  const [judge, ours] = await Promise.all([Server.judge(), Server.keel().then(setScene)]);
  const roles = await readDefaultRoles(judge);
  const scene = await setScene(judge);
  const trials = drawTrials(ours, SAMPLE.count, SAMPLE.seed);
  const letters = (await play(judge, scene, trials)).map(({ verdict }) => LETTERS[verdict]).join('');
  const record: Recorded = {
    version: (await judge.call('GET', '/version')).body.gitVersion,
    drawn: hashOf(trials),
    verdicts: letters.match(new RegExp(`.{${REQUESTS_PER_USER}}`, 'g'))!.join(' '),
    roles,
  };
  writeFileSync(RECORD, `${JSON.stringify(record, null, 2)}\n`);
  console.log(`${RECORD} has the roles of ${record.version}, and ${letters.length} of its verdicts`);
}

/** @param keel a server without objects and controllers */
export async function compareWithRecord(keel: Client): Promise<Report> {
  const record: Recorded = JSON.parse(readFileSync(RECORD, 'utf8'));
  const report = emptyReport();
  noteRoles(report, record.roles, await readDefaultRoles(keel));
  const scene = await setScene(keel);
  const trials = drawTrials(scene, SAMPLE.count, SAMPLE.seed);
  if (hashOf(trials) !== record.drawn) {
    throw new Error('the drawn requests are not the recorded ones; run npm run suite -- kube-differential --record');
  }
  const verdictOf = (letter: string) => (Object.keys(LETTERS) as Verdict[]).find((one) => LETTERS[one] === letter)!;
  const theirs = [...record.verdicts.replaceAll(' ', '')].map((one) => ({ verdict: verdictOf(one), detail: '' }));
  noteVerdicts(report, trials, theirs, await play(keel, scene, trials));
  return report;
}
