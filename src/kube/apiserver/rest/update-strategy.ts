/** Rules of each path: the part of an object that it may write, and how the result is validated. */

import type { FieldError } from '../../api/field-error.js';
import { copyJson } from '../../api/json-value.js';
import type { KubeObject } from '../../api/object.js';
import type { Kind } from '../kinds/kind.js';

export interface UpdateStrategy {
  /** Object after the write, before defaults. May change and keep both arguments. */
  take(sent: KubeObject, old: KubeObject): KubeObject;
  /** @param now RFC 3339 */
  prepare(object: KubeObject, old: KubeObject, now: string): void;
  validate(object: KubeObject, old: KubeObject): FieldError[];
  /** Whether a changed spec increments metadata.generation. */
  readonly countsGeneration: boolean;
}

/** Sets a field, or deletes it if the value is undefined. */
function setOwn(object: Record<string, unknown>, name: string, value: unknown): void {
  if (value === undefined) delete object[name];
  else object[name] = value;
}

type MetaField = keyof KubeObject['metadata'];

const ALL_METADATA: readonly MetaField[] = [
  'labels',
  'annotations',
  'finalizers',
  'ownerReferences',
  'generateName',
  'deletionTimestamp',
  'deletionGracePeriodSeconds',
];

/** Metadata that /status leaves as it is, by plural. All other built-in kinds take the metadata that is sent. */
const KEPT_BY_STATUS: Readonly<Record<string, readonly MetaField[]>> = {
  pods: ['ownerReferences', 'deletionTimestamp'],
  deployments: ['labels'],
  apiservices: ALL_METADATA,
  customresourcedefinitions: ALL_METADATA,
  devicetaintrules: ALL_METADATA,
  flowschemas: ALL_METADATA,
  podcertificaterequests: ALL_METADATA,
  prioritylevelconfigurations: ALL_METADATA,
  resourceclaims: ALL_METADATA,
  servicecidrs: ALL_METADATA,
  storageversionmigrations: ALL_METADATA,
  validatingadmissionpolicies: ALL_METADATA,
  volumeattachments: ALL_METADATA,
};

/** Copies the old object with the sent metadata except `kept`, and lets `put` replace parts of it. */
function oldWith(
  old: KubeObject,
  sent: KubeObject,
  kept: readonly MetaField[],
  put: (next: KubeObject) => void,
): KubeObject {
  const next = copyJson(old);
  // Every write sends managedFields; ownership is decided when they are merged.
  for (const name of [...ALL_METADATA, 'managedFields'] as const) {
    if (!kept.includes(name)) setOwn(next.metadata as Record<string, unknown>, name, sent.metadata[name]);
  }
  put(next);
  return next;
}

function mainStrategy(kind: Kind): UpdateStrategy {
  return {
    take(sent, old) {
      if (kind.hasStatus) setOwn(sent, 'status', copyJson(old.status));
      return sent;
    },
    prepare: (object, old) => kind.prepareForUpdate?.(object, old),
    validate: (object, old) => [...(kind.validate?.(object, old) ?? []), ...(kind.validateUpdate?.(object, old) ?? [])],
    countsGeneration: true,
  };
}

function statusStrategy(kind: Kind): UpdateStrategy {
  const isCustom = kind.noStrategicPatch === true;
  const kept = isCustom ? ALL_METADATA : (KEPT_BY_STATUS[kind.plural] ?? []);
  return {
    take: (sent, old) => oldWith(old, sent, kept, (next) => setOwn(next, 'status', sent.status)),
    prepare: (object, old, now) => kind.prepareForStatusUpdate?.(object, old, now),
    validate: (object, old) => kind.validateStatusUpdate?.(object, old) ?? [],
    countsGeneration: false,
  };
}

/** Replaces some fields of `spec` or `status`, and, except for pods, the metadata. */
function partStrategy(
  kind: Kind,
  subresource: string,
  part: 'spec' | 'status',
  fields: readonly string[],
): UpdateStrategy {
  return {
    take: (sent, old) =>
      oldWith(old, sent, kind.plural === 'pods' ? ALL_METADATA : [], (next) => {
        const target = (next[part] ??= {});
        for (const field of fields) setOwn(target, field, sent[part]?.[field]);
        kind.preparePart?.(next, old, subresource);
      }),
    prepare: (object, old, now) => part === 'status' && kind.prepareForStatusUpdate?.(object, old, now),
    validate: (object, old) => [
      ...(kind.validate?.(object, old) ?? []),
      ...(kind.validatePartUpdate?.(object, old, subresource) ?? []),
    ],
    countsGeneration: part === 'spec',
  };
}

/** Accepts an object made by the server (a binding, an eviction), validated as a whole. */
function wholeStrategy(kind: Kind): UpdateStrategy {
  return {
    take: (sent) => sent,
    prepare: () => undefined,
    validate: (object, old) => kind.validate?.(object, old) ?? [],
    countsGeneration: true,
  };
}

/** Fields that a subresource may replace, by plural and subresource. */
const PARTS: Readonly<Record<string, readonly ['spec' | 'status', readonly string[]]>> = {
  'namespaces/finalize': ['spec', ['finalizers']],
  'pods/ephemeralcontainers': ['spec', ['ephemeralContainers']],
  'pods/resize': ['spec', ['containers', 'initContainers', 'resources']],
  'certificatesigningrequests/approval': ['status', ['conditions']],
};

export function strategyOf(kind: Kind, subresource: string): UpdateStrategy {
  if (subresource === '' || subresource === 'scale') return mainStrategy(kind);
  if (subresource === 'status') return statusStrategy(kind);
  const part = PARTS[`${kind.plural}/${subresource}`];
  return part === undefined ? wholeStrategy(kind) : partStrategy(kind, subresource, part[0], part[1]);
}
