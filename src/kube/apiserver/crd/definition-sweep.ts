/**
 * Deletes the objects of a terminating definition. A server may hear of the deletion late, when another one has
 * completed it and the definition is installed again. The objects of both definitions have the same keys.
 */
import { given } from '../../../base/util/objects/given.js';
import { ApiError } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import { mustBeReadable } from '../../api/unreadable.js';
import { attemptAll } from '../../util/attempt-all.js';
import type { WebhookClient } from '../admission/index.js';
import type { Resource, Resources } from '../rest/resource.js';
import { serverContext } from '../rest/server-user.js';
import { customKinds } from './custom-kind.js';
import type { Definition } from './definition.js';
import { definitionKind } from './definition-kind.js';

const CONTEXT = serverContext('kube-apiserver');
const DELETIONS_AT_ONCE = 10;
const EVERYTHING = { namespace: '', placeholders: true };

/**
 * @returns whether no object is left; false also if the store no longer has this terminating definition
 * @throws the failure of one object, after all others were tried
 */
export async function sweep(definition: Definition, resources: Resources, webhooks: WebhookClient): Promise<boolean> {
  const stored = definition.spec.versions.map((version) => ({ ...version, served: version.storage }));
  const [kind] = customKinds({ ...definition, spec: { ...definition.spec, versions: stored } }, true, webhooks);
  const objects = resources.of(kind!);
  // Lists need only the metadata, and would fail as a whole if a webhook could not convert one object.
  const { convert: _, ...unconverted } = kind!;
  const names = resources.of(unconverted);

  const { encoded } = await names.list(EVERYTHING);
  if (encoded.length === 0) return true;
  // If the definition is still the same after the list, the listed objects are its own.
  const { metadata } = await resources.of(definitionKind).get('', definition.metadata.name!);
  if (metadata.uid !== definition.metadata.uid || metadata.deletionTimestamp === undefined) return false;
  const readable = encoded.filter(({ problem }) => problem === undefined);
  await attemptAll(readable, ({ object }) => deleteListed(objects, object), DELETIONS_AT_ONCE);
  mustBeReadable(encoded);
  return (await names.list(EVERYTHING)).encoded.length === 0;
}

/** Names the version too, since `keelctl undo` brings an object back with its uid. The next sweep finds a changed one. */
async function deleteListed(objects: Resource, { metadata }: KubeObject): Promise<void> {
  const { namespace = '', name = '', uid, resourceVersion } = metadata;
  try {
    await objects.delete(CONTEXT, namespace, name, { preconditions: given({ uid, resourceVersion }) }, 'admitted');
  } catch (error) {
    if (!(error instanceof ApiError && ['NotFound', 'Conflict'].includes(error.reason))) throw error;
  }
}
