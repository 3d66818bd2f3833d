/** Chooses the form of a response from the Accept header. */
import { notAcceptable } from '../../api/api-error.js';
import type { MediaType } from './media-type.js';
import { parseAccept } from './media-type.js';

export type Encoding = 'json' | 'yaml' | 'protobuf';
/** Whole objects, rows of a Table, or only their metadata. */
export type View = 'object' | 'table' | 'metadata';

export interface Negotiated {
  readonly encoding: Encoding;
  readonly view: View;
  /** Content-Type of the response. */
  readonly contentType: string;
  /** apiVersion of a Table, if it is not meta.k8s.io/v1. */
  readonly tableVersion?: string;
}

export const JSON_TYPE = 'application/json';
export const YAML_TYPE = 'application/yaml';
export const PROTOBUF_TYPE = 'application/vnd.kubernetes.protobuf';
/** Media types listed in a 406. */
const SERVED = [JSON_TYPE, YAML_TYPE];

export const PLAIN_JSON: Negotiated = {
  encoding: 'json',
  view: 'object',
  contentType: JSON_TYPE,
};
const PLAIN_YAML: Negotiated = { ...PLAIN_JSON, encoding: 'yaml', contentType: YAML_TYPE };
const PROTOBUF: Negotiated = { ...PLAIN_JSON, encoding: 'protobuf', contentType: PROTOBUF_TYPE };
const TABLE: Negotiated = { ...PLAIN_JSON, view: 'table' };
const BETA_TABLE: Negotiated = { ...TABLE, tableVersion: 'meta.k8s.io/v1beta1' };
const METADATA: Negotiated = { ...PLAIN_JSON, view: 'metadata' };

/** Chooses JSON or YAML for a single document, whatever view the client prefers. @throws ApiError 406 */
export function negotiateEncoding(accept: string | undefined): Negotiated {
  if (accept === undefined || accept === JSON_TYPE || accept === '*/*') return PLAIN_JSON;
  for (const type of parseAccept(accept)) {
    if (type.params.has('as')) continue;
    const encoding = encodingOf(type);
    if (encoding !== null) return encoding;
  }
  throw notAcceptable(SERVED);
}

/**
 * Chooses encoding and view of objects.
 * @param transforms whether views other than `object` are supported
 * @param protobuf whether protobuf is supported
 * @throws ApiError 406
 */
export function negotiate(accept: string | undefined, transforms: boolean, protobuf = false): Negotiated {
  if (accept === undefined || accept === '' || accept === JSON_TYPE || accept === '*/*') return PLAIN_JSON;
  for (const type of parseAccept(accept)) {
    const as = type.params.get('as');
    if (as === undefined) {
      const encoding = protobuf && type.type === PROTOBUF_TYPE ? PROTOBUF : encodingOf(type);
      if (encoding !== null) return encoding;
      continue;
    }
    if (!transforms || type.type !== JSON_TYPE || type.params.get('g') !== 'meta.k8s.io') continue;
    if (as === 'Table' && type.params.get('v') === 'v1beta1') return BETA_TABLE;
    if (type.params.get('v') !== 'v1') continue;
    if (as === 'Table') return TABLE;
    if (as === 'PartialObjectMetadata' || as === 'PartialObjectMetadataList') return METADATA;
  }
  throw notAcceptable(SERVED);
}

/** Version of aggregated discovery that the client accepts; null for the older documents. */
export function discoveryVersion(accept: string | undefined): 'v2' | 'v2beta1' | null {
  if (accept === undefined) return null;
  for (const type of parseAccept(accept)) {
    if (type.params.get('as') === 'APIGroupDiscoveryList' && type.params.get('g') === 'apidiscovery.k8s.io') {
      const version = type.params.get('v');
      if (type.type === JSON_TYPE && (version === 'v2' || version === 'v2beta1')) return version;
    } else if (encodingOf(type) !== null) return null;
  }
  return null;
}

function encodingOf({ type }: MediaType): Negotiated | null {
  switch (type) {
    case JSON_TYPE:
    case 'application/*':
    case '*/*':
      return PLAIN_JSON;
    case YAML_TYPE:
      return PLAIN_YAML;
    default:
      return null;
  }
}
