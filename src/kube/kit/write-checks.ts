/**
 * Keeps a call to what its caller named. A path without a name stands for all objects, a server or proxy resolves `/`
 * and `..` in a name, and the server ignores options that it does not know. A check throws a TypeError, or warns.
 */
import { inspect } from 'node:util';
import { nearest } from '../../base/util/text/did-you-mean.js';

/** Options that narrow a write, each with other spellings that people use for it, in lower case. */
type Narrowing = Readonly<Record<string, readonly string[]>>;

const OF_CREATE: Narrowing = { dryRun: [] };
const OF_PATCH: Narrowing = { subresource: [], dryRun: [] };
const OF_UPDATE: Narrowing = { ...OF_PATCH, preconditions: [] };
const OF_DELETE: Narrowing = {
  preconditions: ['uid'],
  propagationPolicy: ['propagation', 'cascade', 'orphan'],
  dryRun: [],
};
const OF_LIST: Narrowing = {
  labelSelector: ['selector', 'label', 'labels', 'matchlabels', 'matchexpressions'],
  fieldSelector: ['field', 'fields', 'name', 'names'],
};
const OF_COLLECTION: Narrowing = { ...OF_DELETE, ...OF_LIST };
const SELECTORS = Object.keys(OF_LIST);
/** The other fields of Kubernetes' DeleteOptions and ListOptions. */
const OTHER_OPTIONS = [
  ...['apiVersion', 'kind', 'gracePeriodSeconds', 'orphanDependents', 'pretty', 'timeout', 'timeoutSeconds'],
  ...['resourceVersion', 'resourceVersionMatch', 'limit', 'continue', 'allowWatchBookmarks', 'sendInitialEvents'],
  'ignoreStoreReadErrorWithClusterBreakingPotential',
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
  if (options) warnOnly(() => checkOptions(call, options, OF_LIST));
}

export function checkCreateOptions(call: string, options: object | undefined): void {
  // `objects.map(create)` passes an index.
  if (options && typeof options !== 'number') warnOnly(() => checkOptions(call, options, OF_CREATE));
}

export function checkPostOptions(call: string, options: object | undefined): void {
  checkCreateOptions(call, options);
  if (options) warnIfGiven(call, options, [...SELECTORS, 'preconditions']);
}

export function checkUpdateOptions(call: string, options: object | undefined): void {
  if (!options) return;
  warnOnly(() => checkOptions(call, options, OF_UPDATE));
  warnOnly(() => checkPreconditions(call, options));
  warnIfGiven(call, options, SELECTORS);
}

export function checkPatchOptions(call: string, options: object): void {
  // `condition && { ... }` stands for no options.
  if (options) checkOptions(call, options, OF_PATCH);
  checkUpdateOptions(call, options);
}

export function checkDeleteOptions(call: string, options: object): void {
  if (!options) return;
  checkOptions(call, options, OF_DELETE);
  warnIfGiven(call, options, [...SELECTORS, 'subresource']);
  checkPreconditions(call, options);
  if ((options as { resourceVersion?: unknown }).resourceVersion) {
    throw new TypeError(`${call}: resourceVersion has no effect here. Did you mean preconditions.resourceVersion?`);
  }
}

/** Without a selector all objects are deleted, so nothing else in the options may have been meant as one. */
export function checkCollectionOptions(call: string, options: object): void {
  checkOptions(call, options, OF_COLLECTION);
  warnIfGiven(call, options, ['subresource']);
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

/** Refuses an option that is plainly meant as a narrowing one, since the write would go ahead without it. */
function checkOptions(call: string, options: object, narrowing: Narrowing): void {
  if (Object.prototype.toString.call(options) !== '[object Object]') {
    throw new TypeError(`${call}: the options must be an object, not ${inspect(options)}`);
  }
  const names = Object.keys(narrowing);
  for (const [name, value] of Object.entries(options)) {
    if (value === undefined || isKnown(name, narrowing)) continue;
    const word = name.toLowerCase().replace(/[-_]/g, '');
    const meant = names.find((one) => narrowing[one]?.includes(word)) ?? nearest(word, names)[0];
    if (meant !== undefined) throw new TypeError(`${call}: unknown option "${name}". Did you mean ${meant}?`);
  }
}

/** Warns of the options that narrow other writes, and that the server ignores in this one. */
function warnIfGiven(call: string, options: object, names: readonly string[]): void {
  const name = names.find((one) => (options as Record<string, unknown>)[one]);
  if (name !== undefined) warnOnce(`${call}: ${name} has no effect here`);
}

/** Turns a refusal into a warning, for calls that earlier releases let through. */
function warnOnly(check: () => void): void {
  try {
    check();
  } catch (err) {
    warnOnce((err as Error).message);
  }
}

const warned = new Set<string>();

function warnOnce(message: string): void {
  if (!warned.has(message)) process.emitWarning(message, { code: 'WARN_UNKNOWN_OPTION' });
  warned.add(message);
}

function checkPreconditions(call: string, { preconditions }: { preconditions?: object | null }): void {
  if (preconditions) checkOptions(call, preconditions, { uid: [], resourceVersion: ['version', 'rv'] });
}
