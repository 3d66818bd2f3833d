/**
 * Keeps a call to what its caller named. A path without a name stands for all objects, a server or proxy resolves `/`
 * and `..` in a name, and the server ignores options that it does not know. A check throws a TypeError.
 */
import { inspect } from 'node:util';
import { nearest } from '../../base/util/text/did-you-mean.js';

/** Options that narrow a call, each with other spellings that people use for it, in lower case. */
type Narrowing = Readonly<Record<string, readonly string[]>>;

const OF_CREATE: Narrowing = { dryRun: [] };
const OF_SUBRESOURCE: Narrowing = { subresource: [] };
const OF_CONDITION: Narrowing = { preconditions: ['uid', 'resourceversion'] };
const OF_SELECTION: Narrowing = {
  labelSelector: ['selector', 'label', 'labels', 'matchlabels', 'matchexpressions'],
  fieldSelector: ['field', 'fields'],
};
const OF_UPDATE: Narrowing = { ...OF_CREATE, ...OF_SUBRESOURCE, ...OF_CONDITION };
const OF_DELETE: Narrowing = { ...OF_CREATE, ...OF_CONDITION, propagationPolicy: ['propagation', 'cascade', 'orphan'] };
const OF_LIST: Narrowing = { ...OF_SELECTION, fieldSelector: ['field', 'fields', 'name', 'names'] };
const OF_COLLECTION: Narrowing = { ...OF_DELETE, ...OF_LIST };
const SELECTORS = Object.keys(OF_LIST);
const PRECONDITIONS = ['uid', 'resourceVersion'];
/** The other fields of Kubernetes' DeleteOptions and ListOptions. */
const OTHER_OPTIONS = [
  ...['apiVersion', 'kind', 'gracePeriodSeconds', 'orphanDependents', 'pretty', 'timeout', 'timeoutSeconds'],
  ...['resourceVersion', 'resourceVersionMatch', 'limit', 'continue', 'allowWatchBookmarks', 'sendInitialEvents'],
  'ignoreStoreReadErrorWithClusterBreakingPotential',
  'placeholders',
];

/** @param call names the call in the error: `delete of secrets` */
export function checkName(call: string, name: unknown): void {
  if (isOneSegment(name)) return;
  throw new TypeError(`${call}: the name must be that of one object, not ${inspect(name)}`);
}

export function checkNamespace(call: string, namespace: unknown): void {
  if (namespace === '' || isOneSegment(namespace)) return;
  throw new TypeError(
    `${call}: the namespace must be a name, or '' for a cluster-scoped resource, not ${inspect(namespace)}`,
  );
}

/** Checks a plural or a subresource, which may have several segments. */
export function checkPathPart(call: string, what: string, part: string): void {
  if (typeof part === 'string' && part !== '' && !/(^|\/)\.\.?(\/|$)/.test(part)) return;
  throw new TypeError(`${call}: ${inspect(part)} is no ${what}`);
}

export function checkListOptions(call: string, options: object): void {
  if (options) checkOptions(call, options, OF_LIST);
}

export function checkCreateOptions(call: string, options: object | undefined): void {
  // `objects.map(create)` passes an index.
  if (options && typeof options !== 'number') checkOptions(call, options, OF_CREATE, OF_SUBRESOURCE);
}

export function checkPostOptions(call: string, options: object | undefined): void {
  checkWriteOfOne(call, options, OF_CREATE);
}

/** Checks the options of `update` and `patch`. */
export function checkUpdateOptions(call: string, options: object | undefined): void {
  checkWriteOfOne(call, options, OF_UPDATE);
}

export function checkDeleteOptions(call: string, options: object): void {
  checkWriteOfOne(call, options, OF_DELETE);
}

function checkWriteOfOne(call: string, options: object | undefined, obeyed: Narrowing): void {
  // `condition && { ... }` stands for no options.
  if (!options) return;
  checkOptions(call, options, obeyed, { ...OF_UPDATE, ...OF_SELECTION });
  checkPreconditions(call, options);
  if ((options as { resourceVersion?: unknown }).resourceVersion) {
    throw new TypeError(`${call}: resourceVersion has no effect here. Did you mean preconditions.resourceVersion?`);
  }
}

/** Without a selector all objects are deleted, so nothing else in the options may have been meant as one. */
export function checkCollectionOptions(call: string, options: object): void {
  checkOptions(call, options, OF_COLLECTION, OF_SUBRESOURCE);
  checkPreconditions(call, options);
  const entries = Object.entries(options);
  const selects = entries.some(([name, value]) => SELECTORS.includes(name) && !/^[\s,]*$/.test(String(value ?? '')));
  if (selects) return;
  const wayOut = 'Give a labelSelector or a fieldSelector, or leave the option out to delete all objects';
  const empty = SELECTORS.find((name) => name in options);
  if (empty !== undefined) throw new TypeError(`${call}: ${empty} is empty. ${wayOut}`);
  const unknown = entries.find(([name]) => !isKnown(name, OF_COLLECTION));
  if (unknown !== undefined) throw new TypeError(`${call}: unknown option "${unknown[0]}". ${wayOut}`);
}

function isOneSegment(name: unknown): boolean {
  if (typeof name === 'string') return !['', '.', '..'].includes(name) && !name.includes('/');
  return typeof name === 'bigint' || Number.isFinite(name);
}

function isKnown(name: string, narrowing: Narrowing): boolean {
  return Object.hasOwn(narrowing, name) || OTHER_OPTIONS.includes(name);
}

function checkIsObject(call: string, what: string, value: unknown): void {
  if (Object.prototype.toString.call(value) === '[object Object]') return;
  throw new TypeError(`${call}: the ${what} must be an object, not ${inspect(value)}`);
}

/**
 * Rejects an option that is plainly meant to narrow the call, if the call would go ahead without it.
 * @param ignored options that narrow other calls, and that the server ignores in this one unless they are `obeyed`
 */
function checkOptions(call: string, options: object, obeyed: Narrowing, ignored: Narrowing = {}): void {
  checkIsObject(call, 'options', options);
  const narrowing = { ...ignored, ...obeyed };
  const names = Object.keys(narrowing);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || isKnown(name, obeyed)) continue;
    const word = name.toLowerCase().replace(/[-_]/g, '');
    const meant = names.find((one) => narrowing[one]?.includes(word)) ?? nearest(word, names)[0];
    if (meant === undefined) continue;
    if (Object.hasOwn(obeyed, meant)) throw new TypeError(`${call}: unknown option "${name}". Did you mean ${meant}?`);
    if (value) throw new TypeError(`${call}: ${name} has no effect here. Leave it out, or use a call that takes it`);
  }
}

function checkPreconditions(call: string, { preconditions }: { preconditions?: object | null }): void {
  if (!preconditions) return;
  checkIsObject(call, 'preconditions', preconditions);
  for (const [name, value] of Object.entries(preconditions)) {
    if (value === undefined || PRECONDITIONS.includes(name)) continue;
    throw new TypeError(`${call}: unknown precondition "${name}". There are only uid and resourceVersion`);
  }
}
