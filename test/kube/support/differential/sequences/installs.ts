/** Steps that install, change and delete CRDs, webhooks and policies. Each waits until the server acts on the change. */
import type { Rng } from '../../../../../src/base/util/rng.js';
import type { Loose } from '../../../../../src/kube/api/object.js';
import { MERGE, waitFor } from '../servers.js';
import type { Behaviour } from './recorder.js';
import type { Plural, Scene, Step } from './scene.js';

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
const ADMISSION = '/apis/admissionregistration.k8s.io/v1';
const INTEGER = { type: 'integer' };

/** Something that a sequence installs. */
export interface Installable {
  /** @param mark differs for each installation, so that a probe can tell them apart */
  install(rng: Rng, mark: number): Step;
  /** Changes it while it is installed. */
  change?(rng: Rng, mark: number): Step;
  readonly remove: Step;
}

function step(name: string, act: (scene: Scene) => Promise<unknown>, ...touches: Plural[]): Step {
  return { name, touches, run: (scene) => act(scene).then(() => undefined) };
}

const object = (properties: object, more = {}) => ({ type: 'object', properties, ...more });

function versionsOf(properties: object, subresources?: object) {
  return [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: object(properties) }, subresources }];
}

/** Discovery shows the mark as a category, and so tells when the server has taken a change. */
async function define(scene: Scene, method: 'POST' | 'PATCH', kind: string, versions: object[], mark: number) {
  const { server, group } = scene;
  const plural = `${kind.toLowerCase()}s`;
  const spec = { group, scope: 'Namespaced', names: { kind, plural, categories: [`m${mark}`] }, versions };
  const definition = { metadata: { name: `${plural}.${group}` }, spec };
  if (method === 'POST') await scene.must('POST', DEFINITIONS, definition);
  else await scene.must('PATCH', `${DEFINITIONS}/${plural}.${group}`, definition, MERGE);
  await waitFor(`the CRD of ${plural}`, async () => {
    const { resources = [] } = (await server.call('GET', `/apis/${group}/v1`)).body;
    const isListed = resources.some(({ categories }: Loose) => categories?.includes(`m${mark}`));
    return isListed && (await server.call('GET', scene.path(plural))).code === 200;
  });
}

async function undefine(scene: Scene, plural: string): Promise<void> {
  await scene.must('DELETE', `${DEFINITIONS}/${plural}.${scene.group}`);
  await waitFor(`the deletion of the CRD of ${plural}`, async () => {
    return (await scene.server.call('GET', scene.path(plural))).code === 404;
  });
}

function widgetVersions(rng: Rng): [string, object[]] {
  const [hasColor, hasDefault, hasParts] = [rng.chance(1, 2), rng.chance(1, 2), rng.chance(3, 4)];
  const spec = object({
    replicas: INTEGER,
    ...(hasColor && { color: { type: 'string' } }),
    ...(hasDefault && { size: { ...INTEGER, default: 3 } }),
  });
  const scale = { specReplicasPath: '.spec.replicas', statusReplicasPath: '.status.replicas' };
  const versions = versionsOf(
    { spec, status: object({ replicas: INTEGER }) },
    hasParts ? { status: {}, scale } : undefined,
  );
  return [JSON.stringify({ hasColor, hasDefault, hasParts }), versions];
}

export const DEFINITION: Installable = {
  install(rng, mark) {
    const [what, versions] = widgetVersions(rng);
    return step(`install the CRD ${what}`, (scene) => define(scene, 'POST', 'Widget', versions, mark));
  },
  change(rng, mark) {
    const [what, versions] = widgetVersions(rng);
    return step(`change the CRD ${what}`, async (scene) => {
      await define(scene, 'PATCH', 'Widget', versions, mark);
      await scene.watchEnds('widgets');
    });
  },
  remove: step(
    'delete the CRD',
    async (scene) => {
      await undefine(scene, 'widgets');
      await scene.watchEnds('widgets');
    },
    'widgets',
  ),
};

const rule = (operations: string[], resources: string[]) => ({
  ...{ apiGroups: ['*'], apiVersions: ['*'], scope: 'Namespaced' },
  ...{ operations, resources },
});
const within = ({ name }: Scene) => ({ namespaceSelector: { matchLabels: { 'kubernetes.io/metadata.name': name } } });
const WRITTEN = ['configmaps', 'pods', 'deployments', 'widgets'];

function drawRule(rng: Rng) {
  const operations = rng.pick([['*'], ['*'], ['CREATE'], ['UPDATE', 'DELETE']]);
  const all = [...WRITTEN, 'poddisruptionbudgets', 'serviceaccounts'].map((plural) => `${plural}/*`);
  return rule(operations, rng.pick([[...all, 'bindings'], [...all, 'bindings'], WRITTEN, ['*/status', '*/scale']]));
}

/** Repeats a dry run until its answer or its reviews show the text, or no longer do. No drawn rule has its resource. */
function probe(scene: Scene, plural: 'secrets' | 'leases', text: string, isShown: boolean): Promise<boolean> {
  return waitFor(`"${text}" to ${isShown ? 'appear' : 'go'}`, async () => {
    const answer = await scene.server.call('POST', `${scene.path(plural)}?dryRun=All`, { metadata: { name: 'probe' } });
    return JSON.stringify([answer, scene.recorder.take(scene.owner)]).includes(text) === isShown;
  });
}

function webhooks(sort: 'mutating' | 'validating', behaviours: readonly Behaviour[]): Installable {
  const path = `${ADMISSION}/${sort}webhookconfigurations`;
  return {
    install(rng, mark) {
      const drawn = ['first', 'second'].slice(0, rng.between(1, 2)).map((name) => ({
        name,
        behaviour: rng.pick(behaviours),
        rules: [drawRule(rng)],
        ...(rng.chance(1, 4) && { objectSelector: { matchExpressions: [{ key: 'state', operator: 'Exists' }] } }),
        ...(sort === 'mutating' && rng.chance(1, 2) && { reinvocationPolicy: 'IfNeeded' }),
      }));
      const probed = { name: `probe${mark}`, behaviour: 'allow' as const, rules: [rule(['CREATE'], ['secrets'])] };
      return step(`install ${sort} webhooks ${JSON.stringify(drawn)}`, async (scene) => {
        const hooks = [...drawn, probed].map(({ name, behaviour, ...rest }) => ({
          ...{ name: `${name}.example.com`, admissionReviewVersions: ['v1'], sideEffects: 'None', timeoutSeconds: 30 },
          ...{ clientConfig: scene.recorder.clientConfig(scene.owner, `${sort}-${name}`, behaviour) },
          ...{ ...within(scene), ...rest },
        }));
        await scene.must('POST', path, { metadata: { name: scene.name }, webhooks: hooks });
        // kube-apiserver may go on using the webhooks of a deleted configuration of this name, until it sees an update.
        const touch = { metadata: { labels: { touched: 'yes' } } };
        if (scene.server.isJudge) await scene.must('PATCH', `${path}/${scene.name}`, touch, MERGE);
        await probe(scene, 'secrets', `${sort}-probe${mark}`, true);
      });
    },
    remove: step(`delete the ${sort} webhooks`, async (scene) => {
      await scene.must('DELETE', `${path}/${scene.name}`);
      await probe(scene, 'secrets', `${sort}-probe`, false);
    }),
  };
}

export const MUTATING = webhooks('mutating', ['allow', 'guard', 'annotate', 'overreach']);
export const VALIDATING = webhooks('validating', ['allow', 'warn', 'guard']);

const POLICIES = `${ADMISSION}/validatingadmissionpolicies`;
const BINDINGS = `${ADMISSION}/validatingadmissionpolicybindings`;

/** Installs a CRD with one parameter, whose `max` is the mark. */
async function installParameter(scene: Scene, mark: number): Promise<void> {
  await define(scene, 'POST', 'Limit', versionsOf({ max: INTEGER }), mark);
  const limit = { apiVersion: scene.apiVersion('limits'), kind: 'Limit', metadata: { name: 'limit' }, max: mark };
  await scene.must('POST', scene.path('limits'), limit);
}

function policy(hasParameter: boolean): Installable {
  const hasState = (which: string, state: string) => `${which}.?metadata.?labels.?state.orValue('') == '${state}'`;
  const validations = (mark: number) => [
    {
      expression: "request.resource.resource != 'leases'",
      messageExpression: `'policy ' + string(${hasParameter ? 'params.max' : mark}) + '!'`,
    },
    { expression: `object == null || !(${hasState('object', 'refused')})` },
    { expression: `object != null || !(${hasState('oldObject', 'protected')})` },
  ];
  return {
    install(rng, mark) {
      const [drawn, action] = [drawRule(rng), rng.pick(['Deny', 'Deny', 'Warn'])];
      return step(`install a policy ${JSON.stringify({ hasParameter, action, ...drawn })}`, async (scene) => {
        if (hasParameter) await installParameter(scene, mark);
        const metadata = { name: scene.name };
        const matchConstraints = { ...within(scene), resourceRules: [drawn, rule(['CREATE'], ['leases'])] };
        const paramKind = hasParameter ? { apiVersion: scene.apiVersion('limits'), kind: 'Limit' } : undefined;
        const paramRef = hasParameter ? { name: 'limit', parameterNotFoundAction: 'Deny' } : undefined;
        await scene.must('POST', POLICIES, {
          metadata,
          spec: { matchConstraints, paramKind, validations: validations(mark) },
        });
        await scene.must('POST', BINDINGS, {
          metadata,
          spec: { policyName: scene.name, validationActions: [action], paramRef },
        });
        await probe(scene, 'leases', `policy ${mark}!`, true);
      });
    },
    change: (_, mark) =>
      step(hasParameter ? 'install the CRD of the parameter again' : 'change the policy', async (scene) => {
        if (hasParameter) await undefine(scene, 'limits').then(() => installParameter(scene, mark));
        else
          await scene.must('PATCH', `${POLICIES}/${scene.name}`, { spec: { validations: validations(mark) } }, MERGE);
        await probe(scene, 'leases', `policy ${mark}!`, true);
      }),
    remove: step('delete the policy', async (scene) => {
      for (const path of [BINDINGS, POLICIES]) await scene.must('DELETE', `${path}/${scene.name}`);
      await probe(scene, 'leases', 'ValidatingAdmissionPolicy', false);
      if (hasParameter) await undefine(scene, 'limits');
    }),
  };
}

export const POLICY = policy(false);
export const POLICY_WITH_PARAMETER = policy(true);
