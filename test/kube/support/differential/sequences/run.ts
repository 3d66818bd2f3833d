/** Plays drawn sequences of installations and writes on both servers, and compares answers, reviews and watch events. */
import { isDeepStrictEqual } from 'node:util';
import { Rng } from '../../../../../src/base/util/rng.js';
import type { Loose } from '../../../../../src/kube/api/object.js';
import { compare } from '../compare.js';
import type { Report } from '../run.js';
import { emptyReport, note } from '../run.js';
import type { Answer } from '../servers.js';
import { Server } from '../servers.js';
import type { Installable } from './installs.js';
import { DEFINITION, MUTATING, POLICY, POLICY_WITH_PARAMETER, VALIDATING } from './installs.js';
import { Recorder } from './recorder.js';
import type { Outcome, Step } from './scene.js';
import { Scene, withoutManagers } from './scene.js';
import type { Written } from './writes.js';
import { drawWrite } from './writes.js';

const STEPS = 14;
/** Sequences that run at once. Most of their time is spent waiting for kube-apiserver to notice a CRD or a policy. */
const PARALLEL = 25;
const NAMES = ['a', 'a', 'a', 'b'];

/** A sequence writes one resource, and installs few things, so that its steps meet. It ends with nothing installed. */
function drawSequence(seed: number): Step[] {
  const rng = new Rng(seed);
  const plural = rng.pick<Written>(['configmaps', 'deployments', 'pods', 'pods', 'widgets', 'widgets']);
  const hooks = rng.shuffle([MUTATING, VALIDATING]);
  const things = [...hooks, rng.chance(1, 6) ? POLICY_WITH_PARAMETER : POLICY];
  if (plural === 'widgets') things.push(DEFINITION, DEFINITION);
  const installed = new Set<Installable>();
  const steps: Step[] = [];
  const toggle = (thing: Installable): void => {
    if (installed.delete(thing)) {
      // A CRD would wait for the finalizers of its objects.
      if (thing === DEFINITION) for (const name of new Set(NAMES)) steps.push(drawWrite(rng, plural, name, 'release'));
      return void steps.push(thing.remove);
    }
    installed.add(thing);
    steps.push(thing.install(rng, steps.length));
    if (thing === DEFINITION) steps.push(drawWrite(rng, plural, 'a', 'create'));
  };
  toggle(hooks[0]!);
  if (plural === 'widgets') toggle(DEFINITION);
  else steps.push(drawWrite(rng, plural, 'a', 'create'));
  while (steps.length < STEPS) {
    const thing = rng.pick(things);
    if (rng.chance(7, 10)) steps.push(drawWrite(rng, plural, rng.pick(NAMES)));
    else if (installed.has(thing) && thing.change && rng.chance(1, 2)) steps.push(thing.change(rng, steps.length));
    else {
      toggle(thing);
      if (!installed.has(thing) && (thing === DEFINITION || rng.chance(1, 2))) toggle(thing);
    }
  }
  for (const thing of [...installed].reverse()) toggle(thing);
  return steps;
}

const asAnswer = (body: Loose): Answer => ({ code: 200, body: body ?? {}, warnings: [] });
const compareBare = (theirs: Answer, ours: Answer) => compare(withoutManagers(theirs), withoutManagers(ours), false);

const titlesOf = (items: Loose[]) => new Set(items.map(({ title }) => title));

/** Whether a webhook is asked again about the same stored object, because another one has changed what is written. */
function hasReinvocation(reviews: Loose[]): boolean {
  return reviews.some((review, i) => {
    const { object, oldObject } = reviews.slice(0, i).findLast(({ title }) => title === review.title) ?? review;
    return (
      isDeepStrictEqual(oldObject, review.oldObject) && !isDeepStrictEqual(patchable(object), patchable(review.object))
    );
  });
}

/** Parts of an object that the recording webhooks change. */
const patchable = (object: Loose) => [object?.metadata?.annotations, object?.spec, object?.status];

/** Compares two lists, first by the titles of their items. The order counts only among items of one subject. */
function compareLists(
  what: string,
  lists: Loose[][],
  subjectOf: (item: Loose) => string,
  partsOf: (item: Loose) => Loose,
) {
  const [theirs, ours] = lists.map((list) =>
    list.toSorted((a, b) => subjectOf(a).localeCompare(subjectOf(b))).map(partsOf),
  ) as [Loose[], Loose[]];
  const [theirTitles, ourTitles] = [theirs, ours].map((list) => list.map(({ title }) => title).join(', ') || 'none');
  const isRepeated =
    what === 'review' && theirs.length > ours.length && isDeepStrictEqual(titlesOf(theirs), titlesOf(ours));
  if (isRepeated && hasReinvocation(theirs) === hasReinvocation(ours))
    return [`reviews: repeated by the judge without a change: ${theirTitles}`];
  if (theirTitles !== ourTitles) return [`${what}s: ${ourTitles} instead of ${theirTitles}`];
  return theirs.flatMap(({ title, ...parts }, i) =>
    Object.keys(parts).flatMap((part) =>
      compareBare(asAnswer(parts[part]), asAnswer(ours[i][part])).map((line) => `${what}: ${title} ${part} => ${line}`),
    ),
  );
}

function differences(theirs: Outcome, ours: Outcome): string[] {
  return [
    ...(theirs.answer && ours.answer ? compareBare(theirs.answer, ours.answer) : []),
    ...compareLists(
      'review',
      [theirs.reviews, ours.reviews],
      // Validating webhooks are called in parallel.
      ({ hook }) => (hook.startsWith('mutating') ? 'mutating' : hook),
      ({ hook, review: { object, oldObject, ...request } }) => ({
        title: `${hook} ${request.operation} ${[request.resource.resource, request.subResource ?? []].flat().join('/')}`,
        ...{ review: { request }, object, oldObject },
      }),
    ),
    ...compareLists(
      'event',
      [theirs.events, ours.events],
      ({ object }) => `${object.kind} ${object.metadata.name}`,
      ({ type, object }) => ({ title: `${type} ${object.kind}`, object }),
    ),
  ];
}

/** @param first seed of the first sequence; each further one has the next */
export async function compareSequences(count: number, first: number): Promise<Report> {
  const report = emptyReport();
  const [recorder, ...servers] = await Promise.all([new Recorder().start(), Server.judge(), Server.keel()]);
  const node = { metadata: { name: 'node' }, status: { capacity: { cpu: '2' } } };
  for (const server of servers) await server.call('POST', '/api/v1/nodes', node);

  async function play(seed: number): Promise<void> {
    const scenes = servers.map((server) => new Scene(server, recorder, `s${seed}`));
    for (const scene of scenes) {
      await scene.must('POST', '/api/v1/namespaces', { metadata: { name: scene.name } });
      await scene.must('POST', scene.path('serviceaccounts'), { metadata: { name: 'default' } });
    }
    for (const step of drawSequence(seed)) {
      if (count === 1) console.log(step.name);
      const played = scenes.map((scene) =>
        scene.play(step).catch((err: Error) => {
          const who = scene === scenes[0] ? 'kube-apiserver' : 'Keel';
          throw new Error(`sequence ${seed} on ${who}, ${step.name}: ${err.message}`);
        }),
      );
      const [theirs, ours] = (await Promise.all(played)) as [Outcome, Outcome];
      if (theirs.answer && theirs.answer.code < 300) report.accepted++;
      note(report, 'Sequence', `${seed} ${step.name.split(' {')[0]}`, differences(theirs, ours));
    }
    for (const scene of scenes) scene.close();
  }

  const seeds = Array.from({ length: count }, (_, i) => first + i).values();
  const work = async () => {
    for (const seed of seeds) await play(seed);
  };
  await Promise.all(Array.from({ length: PARALLEL }, work));
  return report;
}
