/** The life of one object on one server. The answers of two servers are compared by the names of their steps. */
import { join } from 'node:path';
import type { Loose } from '../../../../src/kube/api/object.js';
import type { Answer, Client, Server } from './servers.js';
import { APPLY, JSON_PATCH, MERGE, STRATEGIC, waitFor } from './servers.js';
import type { Subject } from './subjects.js';
import { readObjects } from './subjects.js';
import type { Variant } from './variants.js';
import { FOLDER, varied } from './variants.js';

export type Answers = Record<string, Answer>;

const NAMESPACE = 'differential';
const PARALLEL_REQUESTS = 4;
const TABLE = { accept: 'application/json;as=Table;v=v1;g=meta.k8s.io' };
/** Kinds whose status the server writes by itself, with the condition that it sets last. */
const OWN_STATUS: Record<string, RegExp> = {
  CustomResourceDefinition: /Established/,
  APIService: /Available/,
  FlowSchema: /Dangling|Enforced/,
};

async function resourceOf(server: Client, { apiVersion, kind }: Loose) {
  const base = encodeURI(apiVersion === 'v1' ? '/api/v1' : `/apis/${apiVersion}`);
  const all: Loose[] = (await server.call('GET', base)).body.resources ?? [];
  const found = all.find((each) => each.kind === kind && !each.name.includes('/'));
  if (found === undefined) return undefined;
  return {
    path: `${base}${found.namespaced ? `/namespaces/${NAMESPACE}` : ''}/${found.name}`,
    isStored: found.verbs.includes('get'),
    has: (subresource: string) => all.some((each) => each.name === `${found.name}/${subresource}`),
  };
}

/** Creates the objects that samples refer to. */
export async function furnish<T extends Client>(server: T): Promise<T> {
  for (const object of readObjects(join(FOLDER, 'fixtures.yaml'))) {
    const { path } = await waitFor(`the kind ${object.kind}`, () => resourceOf(server, object));
    const { code, body } = await server.call('POST', path, object);
    if (code !== 201) throw new Error(`fixture ${object.metadata.name} refused: ${body.message}`);
    if (object.kind !== 'CustomResourceDefinition') continue;
    const { group, versions, names } = object.spec;
    await waitFor(names.kind, () =>
      resourceOf(server, { apiVersion: `${group}/${versions[0].name}`, kind: names.kind }),
    );
  }
  return server;
}

/** Removes an object whose finalizers wait for controllers. */
function remove(server: Server, path: string): Promise<boolean> {
  return waitFor(`the removal of ${path}`, async () => {
    if ((await server.call('DELETE', `${path}?gracePeriodSeconds=0&propagationPolicy=Background`)).code === 404)
      return true;
    const { code, body } = await server.call('PATCH', path, { metadata: { finalizers: null } }, MERGE);
    if (body.kind === 'Namespace') await server.call('PUT', `${path}/finalize`, { ...body, spec: {} });
    return code === 404;
  });
}

/** Returns no answers if the server lacks the kind. Variants are dry runs, so each starts from the same state. */
export async function play(server: Server, { object, variants }: Subject): Promise<Answers> {
  const answers: Answers = {};
  const resource = await resourceOf(server, object);
  if (resource === undefined) return answers;
  const path = `${resource.path}/${encodeURIComponent(object.metadata.name)}`;
  const step = async (name: string, ...request: Parameters<Server['call']>) => {
    answers[name] = await server.call(...request);
    return answers[name];
  };
  const tryAll = async (name: string, some: Variant[], method: string, to: string, base: Loose, headers = {}) => {
    const queue = some.values();
    const work = async () => {
      const url = `${to}?dryRun=All&fieldManager=third`;
      for (const each of queue) await step(`${name} ${each.name}`, method, url, varied(base, each), headers);
    };
    await Promise.all(Array.from({ length: PARALLEL_REQUESTS }, work));
  };
  const [ofStatus, ofRest] = [true, false].map((is) => variants.filter(({ path }) => (path[0] === 'status') === is));
  const changes = ofRest!.filter(({ path }) => !/^metadata(,name)?$/.test(path.join()));
  const good = changes.filter(({ isGood }) => isGood);

  const first = '?fieldManager=first&fieldValidation=Strict';
  const created = await step(
    'create',
    'POST',
    `${resource.path}${first}${resource.isStored ? '&dryRun=All' : ''}`,
    object,
  );
  if (created.code !== 201) return answers;
  await tryAll('create', [...ofRest!, ...ofStatus!.filter(({ isGood }) => isGood)], 'POST', resource.path, object);
  if (!resource.isStored || (await step('apply', 'PATCH', path + first, object, APPLY)).code !== 201) return answers;

  const condition = OWN_STATUS[object.kind];
  const read = () =>
    waitFor(`the status of ${path}`, async () => {
      const { body } = await server.call('GET', path);
      const isLast = ({ type, reason }: Loose) => condition?.test(type) && reason !== 'Installing';
      return (!condition || body.status?.conditions?.some(isLast)) && body;
    });
  let stored = await read();
  await step('table', 'GET', path, undefined, TABLE);
  await step('create again', 'POST', resource.path + first, object);
  await tryAll('update', changes, 'PUT', path, stored);
  await tryAll('apply', good, 'PATCH', path, object, APPLY);
  await tryAll('patch', good, 'PATCH', path, object, STRATEGIC);

  /** Notes whether a write made a new version. */
  const write = async (name: string, ...request: Parameters<Server['call']>) => {
    const { body } = await step(name, ...request);
    const before = stored.metadata.resourceVersion;
    stored = await read();
    body.isNewVersion = stored.metadata.resourceVersion !== before;
  };
  await write('apply again', 'PATCH', path + first, object, APPLY);
  await write('write back', 'PUT', path + first, stored);
  await write('apply by another', 'PATCH', `${path}?fieldManager=second`, object, APPLY);
  await write('merge patch', 'PATCH', path + first, { metadata: { labels: { patched: 'yes' } } }, MERGE);
  await write('json patch', 'PATCH', path + first, [{ op: 'remove', path: '/metadata/labels/patched' }], JSON_PATCH);
  const unversioned = { ...stored, metadata: { ...stored.metadata, resourceVersion: undefined } };
  await step('update without a version', 'PUT', `${path}${first}&dryRun=All`, unversioned);
  const unborn = { ...object, metadata: { ...object.metadata, name: `${object.metadata.name}2` } };
  await step('update of nothing', 'PUT', `${path}2${first}&dryRun=All`, unborn);

  for (const replicas of resource.has('scale') ? [-1, 0, 2] : []) {
    await step(`scale to ${replicas}`, 'PATCH', `${path}/scale${first}&dryRun=All`, { spec: { replicas } }, MERGE);
  }
  if (resource.has('approval')) await tryAll('approval', ofStatus!, 'PUT', `${path}/approval`, stored);
  if (resource.has('status') && !condition) {
    await write('status', 'PUT', `${path}/status?fieldManager=reporter`, { ...stored, status: object.status ?? {} });
    await step('table with status', 'GET', path, undefined, TABLE);
    await tryAll(
      'status',
      [...ofStatus!, ...good.filter(({ path }) => path.length <= 2)],
      'PUT',
      `${path}/status`,
      stored,
    );
    await tryAll(
      'apply status',
      ofStatus!.filter(({ isGood }) => isGood),
      'PATCH',
      `${path}/status`,
      object,
      APPLY,
    );
  }
  await step('delete in the foreground', 'DELETE', path, { propagationPolicy: 'Foreground', dryRun: ['All'] });
  await step('delete', 'DELETE', path);
  await remove(server, path);
  return answers;
}
