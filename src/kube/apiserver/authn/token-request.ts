/** Handler of `serviceaccounts/token`, which issues tokens for a service account. */

import { getOwn } from '../../../base/util/objects/own.js';
import { badRequest, conflict, notFound } from '../../api/api-error.js';
import type { BoundObjectReference, Pod, TokenRequest } from '../../api/api-types.js';
import type { FieldError } from '../../api/field-error.js';
import { invalid, invalidObject } from '../../api/field-error.js';
import type { KubeObject } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';
import { timeText } from '../../api/time-text.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { VirtualHandler, VirtualRequest } from '../rest/virtual.js';
import type { BoundObject, NamedUid, TokenIssuer } from './token-issuer.js';

const GROUP = 'authentication.k8s.io';
const MIN_SECONDS = 600;
const MAX_SECONDS = 2 ** 32;
const DEFAULT_SECONDS = 3600;
/**
 * Lifetime that the token volumes of pods request. Programs that read the file only once would fail after it, so such a
 * token works for a year, and its `warnafter` tells when it should have been renewed.
 */
const POD_SECONDS = 3607;
const YEAR_SECONDS = 365 * 24 * 3600;

export interface TokenRequestOptions {
  readonly issuer: TokenIssuer;
  readonly objects: ObjectReader;
  /** Audiences of this server, the default for new tokens. */
  readonly audiences: readonly string[];
  readonly now?: () => number;
}

export function tokenRequestHandler({
  issuer,
  objects,
  audiences,
  now = Date.now,
}: TokenRequestOptions): VirtualHandler {
  return async (object, request) => {
    const account = await objects.get('', 'serviceaccounts', request.namespace, request.name);
    if (account === null) throw notFound({ group: '', plural: 'serviceaccounts' }, request.name);
    mustFit(object, request);
    const { uid = '' } = account.metadata;
    if (object.metadata?.uid && object.metadata.uid !== uid) {
      const why = `the UID in the token request (${object.metadata.uid}) does not match the UID of the service account (${uid})`;
      throw conflict({ group: GROUP, plural: 'TokenRequest' }, request.name, why);
    }
    const spec: Partial<TokenRequest['spec']> = object.spec ?? {};
    const { expirationSeconds: seconds = DEFAULT_SECONDS, boundObjectRef } = spec;
    const errors = lifetimeErrors(seconds);
    if (errors.length > 0) throw invalidObject(GROUP, 'TokenRequest', object.metadata?.name ?? '', errors);
    const meant = spec.audiences?.length ? spec.audiences : audiences;
    const { bound, node } = boundObjectRef === undefined ? {} : await boundTo(boundObjectRef, request, objects);
    const forServer = meant.every((audience) => audiences.includes(audience));
    const { token, expires } = await issuer.issue({
      namespace: request.namespace,
      name: request.name,
      uid,
      audiences: meant,
      lifetime: seconds,
      bound,
      node,
      ...(seconds === POD_SECONDS && bound?.plural === 'pods' && forServer ? { graceLifetime: YEAR_SECONDS } : {}),
    });
    return {
      ...object,
      metadata: {
        ...object.metadata,
        name: request.name,
        namespace: request.namespace,
        uid,
        creationTimestamp: timeText(now()),
      },
      spec: { ...spec, audiences: [...meant], expirationSeconds: seconds },
      status: { token, expirationTimestamp: timeText(expires) },
    };
  };
}

function mustFit({ metadata }: KubeObject, { name, namespace }: VirtualRequest): void {
  if (metadata?.name && metadata.name !== name) {
    throw badRequest(`the name of the object (${metadata.name}) does not match the name on the URL (${name})`);
  }
  if (metadata?.namespace && metadata.namespace !== namespace) {
    throw badRequest('the namespace of the provided object does not match the namespace sent on the request');
  }
}

function lifetimeErrors(seconds: number): FieldError[] {
  const field = 'spec.expirationSeconds';
  if (seconds < MIN_SECONDS) return [invalid(field, seconds, 'may not specify a duration less than 10 minutes')];
  if (seconds > MAX_SECONDS) return [invalid(field, seconds, 'may not specify a duration larger than 2^32 seconds')];
  return [];
}

const BINDABLE: Readonly<Record<string, BoundObject['plural']>> = { Pod: 'pods', Secret: 'secrets', Node: 'nodes' };

async function boundTo(
  reference: BoundObjectReference,
  { namespace, name: account }: VirtualRequest,
  objects: ObjectReader,
): Promise<{ bound: BoundObject; node?: NamedUid | undefined }> {
  const { group, version } = parseApiVersion(reference.apiVersion ?? '');
  const { kind = '', name = '', uid = '' } = reference;
  const plural = group === '' && version === 'v1' ? getOwn(BINDABLE, kind) : undefined;
  if (plural === undefined) throw badRequest(`cannot bind token to object of type ${group}/${version}, Kind=${kind}`);
  const resource = { group: '', plural };
  const object = await objects.get('', plural, plural === 'nodes' ? '' : namespace, name);
  if (object === null) throw notFound(resource, name);
  const actual = object.metadata.uid ?? '';
  if (uid !== '' && uid !== actual) {
    const why = `the UID in the bound object reference (${uid}) does not match the UID in record. The object might have been deleted and then recreated`;
    throw conflict(resource, name, why);
  }
  const bound: BoundObject = { plural, name, uid: actual };
  if (plural !== 'pods') return { bound };
  const { serviceAccountName = '', nodeName = '' } = (object as Pod).spec;
  if (serviceAccountName !== account) {
    throw badRequest(
      `cannot bind token for serviceaccount ${JSON.stringify(account)} to pod running with different serviceaccount name.`,
    );
  }
  if (nodeName === '') return { bound };
  const node = await objects.get('', 'nodes', '', nodeName);
  return { bound, node: { name: nodeName, uid: node?.metadata.uid ?? '' } };
}
