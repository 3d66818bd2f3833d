/** Plays subjects on Keel and on the judge, and reports where they differ. */
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { gunzipSync, gzipSync } from 'node:zlib';
import { playAsNodes } from './as-node.js';
import { compare } from './compare.js';
import { KNOWN } from './known.js';
import type { Answers } from './play.js';
import { furnish, play } from './play.js';
import { Server } from './servers.js';
import type { Subject } from './subjects.js';
import { FOLDER } from './variants.js';

export interface Options {
  readonly allWords: boolean;
  /** Also makes requests as nodes. */
  readonly asNodes: boolean;
  /** Folder that keeps the judge's answers, so that a second run needs only Keel. */
  readonly cache: string | undefined;
}

export interface Report {
  compared: number;
  /** Answers in which the judge accepted. */
  accepted: number;
  /** Answers that differ only as KNOWN says. */
  known: number;
  /** Answers that differ otherwise, by the class of their first difference. */
  readonly counts: Record<string, number>;
  /** Lines of differences, with like ones in one group. */
  readonly groups: Map<string, string[]>;
}

async function cached(folder: string | undefined, subject: Subject, ask: () => Promise<Answers>): Promise<Answers> {
  if (folder === undefined) return ask();
  const hash = createHash('sha1').update(JSON.stringify(subject));
  for (const name of ['play.ts', 'fixtures.yaml']) hash.update(readFileSync(join(FOLDER, name)));
  const file = join(folder, `${subject.object.kind}-${hash.digest('hex')}.json.gz`);
  if (existsSync(file)) return JSON.parse(gunzipSync(readFileSync(file)).toString());
  const answers = await ask();
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${file}.${process.pid}`, gzipSync(JSON.stringify(answers), { level: 1 }));
  renameSync(`${file}.${process.pid}`, file);
  return answers;
}

export const emptyReport = (): Report => ({ compared: 0, accepted: 0, known: 0, counts: {}, groups: new Map() });

export function note(report: Report, kind: string, step: string, differences: string[]): void {
  const lineOf = (difference: string) => `${kind} ${step} => ${difference}`;
  const unknown = differences.filter((each) => !KNOWN.some(({ line }) => line.test(lineOf(each))));
  report.compared++;
  if (unknown.length === 0 && differences.length > 0) report.known++;
  for (const [i, difference] of unknown.entries()) {
    const [name = ''] = difference.split(':');
    if (i === 0) report.counts[name] = (report.counts[name] ?? 0) + 1;
    const shape = difference.replace(/\\?"[^"]*"|\[[^\]]*\]| is .*, not .*|-?\d+/g, '').slice(0, 140);
    const key = `${kind} ${shape}`;
    report.groups.set(key, report.groups.get(key) ?? []);
    report.groups.get(key)!.push(lineOf(difference));
  }
}

export async function runKubeDifferential(subjects: readonly Subject[], options: Options): Promise<Report> {
  const report = emptyReport();
  const keel = Server.keel().then(furnish);
  let judge: Promise<Server> | undefined;
  for (const subject of subjects) {
    const [theirs, ours] = await Promise.all([
      cached(options.cache, subject, async () => play(await (judge ??= Server.judge().then(furnish)), subject)),
      keel.then((server) => play(server, subject)),
    ]);
    const { kind, metadata } = subject.object;
    if (theirs.create && !ours.create) note(report, kind, 'create', [`unserved: ${subject.object.apiVersion}`]);
    if (theirs.create && theirs.create.code !== 201)
      console.log(`the judge refuses ${kind} ${metadata.name}: ${theirs.create.body.message.slice(0, 300)}`);
    for (const step of Object.keys(theirs).sort()) {
      const [their, our] = [theirs[step]!, ours[step]];
      if (our === undefined) continue;
      if (their.code < 300) report.accepted++;
      note(report, kind, `${step} (${metadata.name})`, compare(their, our, options.allWords));
    }
  }
  if (options.asNodes) {
    const [theirs, ours] = await Promise.all([(judge ?? Server.judge()).then(playAsNodes), keel.then(playAsNodes)]);
    for (const [step, their] of Object.entries(theirs)) {
      if (their.code < 300 && their.body.allowed !== false) report.accepted++;
      note(report, 'AsNode', step, compare(their, ours[step]!, options.allWords));
    }
  }
  return report;
}
