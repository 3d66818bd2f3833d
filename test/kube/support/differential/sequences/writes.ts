/** Steps that write objects and their subresources. A step may well be refused: both servers must then refuse it alike. */
import type { Rng } from '../../../../../src/base/util/rng.js';
import type { Loose } from '../../../../../src/kube/api/object.js';
import type { Answer } from '../servers.js';
import { APPLY, MERGE, STRATEGIC } from '../servers.js';
import type { Plural, Scene, Step } from './scene.js';

export type Written = Exclude<Plural, 'poddisruptionbudgets'>;

/** The drawn values of one write, and the means to send it. */
interface Write {
  readonly scene: Scene;
  readonly plural: Written;
  readonly name: string;
  readonly number: number;
  /** A whole object with the drawn values. */
  readonly object: Loose;
  readonly isDry: boolean;
  /** @param path below the collection */
  send(method: string, path: string, body?: unknown, headers?: Record<string, string>): Promise<Answer>;
}

const KINDS = { configmaps: 'ConfigMap', pods: 'Pod', deployments: 'Deployment', widgets: 'Widget' };
const APP = { app: 'a' };
const POD = { containers: [{ name: 'c', image: 'c:1', resources: { requests: { cpu: '1' } } }] };

function contentOf(plural: Written, number: number): Loose {
  if (plural === 'configmaps') return { data: { number: String(number) } };
  if (plural === 'pods') return { spec: POD };
  const status = { replicas: number };
  if (plural === 'widgets') return { spec: { replicas: number, color: 'red' }, status };
  const template = { metadata: { labels: APP }, spec: POD };
  return { spec: { replicas: number, selector: { matchLabels: APP }, template }, status };
}

type Action = (write: Write) => Promise<Answer>;

/** Reads, changes and writes back, as a controller does. */
const update =
  (subresource: string): Action =>
  async ({ scene, plural, name, object, send }) => {
    const { code, body } = await scene.server.call('GET', `${scene.path(plural)}/${name}`);
    if (code !== 200) return send('PUT', `/${name}${subresource}`, object);
    const metadata = { ...body.metadata, labels: object.metadata.labels };
    return send('PUT', `/${name}${subresource}`, { ...body, ...(plural !== 'pods' && object), metadata });
  };

const remove =
  (options: object): Action =>
  ({ name, isDry, send }) =>
    send('DELETE', `/${name}`, { ...options, ...(isDry && { dryRun: ['All'] }) });

const OF_ALL: Record<string, Action> = {
  create: ({ object, send }) => send('POST', '', object),
  'create with a generated name': ({ scene, plural, object }) =>
    scene.server.call('POST', `${scene.path(plural)}?dryRun=All`, {
      ...object,
      metadata: { generateName: 'generated-' },
    }),
  update: update(''),
  patch: ({ name, object, send }) => send('PATCH', `/${name}`, { metadata: { labels: object.metadata.labels } }, MERGE),
  apply: ({ scene, plural, name, object: { status: _, ...object } }) =>
    scene.server.call('PATCH', `${scene.path(plural)}/${name}?fieldManager=applier&force=true`, object, APPLY),
  release: ({ name, send }) => send('PATCH', `/${name}`, { metadata: { finalizers: null, labels: null } }, MERGE),
  delete: remove({}),
  'delete in the foreground': remove({ propagationPolicy: 'Foreground' }),
  'delete the collection': ({ scene, plural, name }) =>
    scene.server.call('DELETE', `${scene.path(plural)}?fieldSelector=metadata.name=${name}`),
};

const OF_SCALED: Record<string, Action> = {
  'update the status': update('/status'),
  'patch the status': ({ name, object: { spec, status }, send }) =>
    send('PATCH', `/${name}/status`, { spec: { replicas: spec.replicas }, status }, MERGE),
  scale: ({ name, number, send }) => send('PATCH', `/${name}/scale`, { spec: { replicas: number } }, MERGE),
};

const binding = (name: string) => ({ metadata: { name }, target: { name: 'node' } });

const OF_PODS: Record<string, Action> = {
  bind: ({ name, send }) => send('POST', `/${name}/binding`, binding(name)),
  'bind by name': ({ scene, name }) => scene.server.call('POST', scene.path('bindings'), binding(name)),
  evict: ({ name, send }) =>
    send('POST', `/${name}/eviction`, { apiVersion: 'policy/v1', kind: 'Eviction', metadata: { name } }),
  'report as ready': ({ name, send }) => {
    const status = { phase: 'Running', conditions: [{ type: 'Ready', status: 'True' }] };
    return send('PATCH', `/${name}/status`, { status }, STRATEGIC);
  },
  resize: ({ name, number, send }) => {
    const containers = [{ name: 'c', resources: { requests: { cpu: String(number + 1) } } }];
    return send('PATCH', `/${name}/resize`, { spec: { containers } }, STRATEGIC);
  },
  debug: ({ name, number, send }) => {
    const ephemeralContainers = [{ name: `debug${number}`, image: 'c:1' }];
    return send('PATCH', `/${name}/ephemeralcontainers`, { spec: { ephemeralContainers } }, STRATEGIC);
  },
  'delete at once': remove({ gracePeriodSeconds: 0 }),
  async 'allow disruptions'({ scene, number }) {
    const path = scene.path('poddisruptionbudgets');
    await scene.server.call('POST', path, { metadata: { name: 'budget' }, spec: { selector: {} } });
    const status = { observedGeneration: 1, disruptionsAllowed: number };
    return scene.server.call('PATCH', `${path}/budget/status`, { status }, MERGE);
  },
  async 'request a token'({ scene }) {
    const answer = await scene.server.call('POST', `${scene.path('serviceaccounts')}/default/token`, {});
    return answer.code === 201 ? { ...answer, body: {} } : answer;
  },
};

const ACTIONS: Record<Written, Record<string, Action>> = {
  configmaps: OF_ALL,
  pods: { ...OF_ALL, ...OF_PODS },
  deployments: { ...OF_ALL, ...OF_SCALED },
  widgets: { ...OF_ALL, ...OF_SCALED },
};

/** @param action by default a drawn one, which may be a dry run */
export function drawWrite(rng: Rng, plural: Written, name: string, action?: string): Step {
  const isDry = action === undefined && rng.chance(1, 8);
  const chosen = action ?? rng.pick(Object.keys(ACTIONS[plural]));
  const number = rng.below(3);
  const state = rng.pick([undefined, 'plain', 'plain', 'protected', 'refused']);
  const isHeld = rng.chance(1, 4);
  const query = isDry ? '?dryRun=All' : rng.pick(['', '?fieldManager=writer', '?fieldValidation=Ignore']);
  return {
    name: `${plural} ${name}: ${chosen} ${JSON.stringify({ number, state, isHeld, query })}`,
    touches: plural === 'pods' && /evict|disruptions/.test(chosen) ? [plural, 'poddisruptionbudgets'] : [plural],
    run(scene) {
      const metadata = { name, labels: state && { state }, ...(isHeld && { finalizers: ['example.com/hold'] }) };
      const object = {
        apiVersion: scene.apiVersion(plural),
        kind: KINDS[plural],
        metadata,
        ...contentOf(plural, number),
      };
      const send: Write['send'] = (method, path, ...rest) =>
        scene.server.call(method, scene.path(plural) + path + query, ...rest);
      return ACTIONS[plural][chosen]!({ scene, plural, name, number, object, isDry, send });
    },
  };
}
