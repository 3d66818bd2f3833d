import type { ControllerRevision } from '../../../api/api-types.js';
import { copyJson, equalJson, isJsonObject } from '../../../api/json-value.js';
import { parseApiVersion } from '../../../api/object.js';
import { AGE, NAME, NONE, text } from '../columns.js';
import { defineKind } from '../define.js';

/** `statefulset.apps/web` */
function controllerText({ metadata }: ControllerRevision): string {
  const owner = metadata.ownerReferences?.find((reference) => reference.controller);
  if (owner === undefined) return NONE;
  const { group } = parseApiVersion(owner.apiVersion);
  return `${owner.kind.toLowerCase()}${group === '' ? '' : `.${group}`}/${owner.name}`;
}

export const controllerRevisionKind = defineKind<ControllerRevision>({
  group: 'apps',
  kind: 'ControllerRevision',
  validate: (object) => object.notNegative('revision'),
  validateCreate(object) {
    const data = object.at('data');
    if ((data.value ?? null) === null) data.required('data is mandatory');
    else if (!isJsonObject(data.value)) data.required('data must be a valid JSON object');
  },
  // A patch or a client may spell the same data differently, and controllers compare its bytes.
  prepareForUpdate(revision, old) {
    if (equalJson(revision.data, old.data)) revision.data = copyJson(old.data);
  },
  validateUpdate: (object, old) => object.at('data').unchanged(old.data),
  columns: [
    NAME,
    text('Controller', 'Whose state it is.', controllerText),
    text('Revision', 'Its number; higher is later.', ({ revision }) => String(revision)),
    AGE,
  ],
});
