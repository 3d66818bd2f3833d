/** Converts custom resources between versions by the webhook of their definition. Source: apiextensions.k8s.io/v1. */
import { randomUUID } from 'node:crypto';
import { internalError } from '../../api/api-error.js';
import type { WebhookConversion } from '../../api/api-types.js';
import { jsonText } from '../../api/encoding/whole-json.js';
import type { KubeObject } from '../../api/object.js';
import type { WebhookClient } from '../admission/index.js';
import type { Convert } from '../kinds/kind.js';

export const REVIEW_VERSIONS: readonly string[] = ['v1', 'v1beta1'];
const TIMEOUT_SECONDS = 30;

interface Answer {
  readonly response?: {
    readonly uid?: string;
    readonly convertedObjects?: readonly KubeObject[];
    readonly result?: { readonly status?: string; readonly message?: string };
  };
}

export function webhookConversion(client: WebhookClient, webhook: WebhookConversion): Convert {
  const version = webhook.conversionReviewVersions.find((one) => REVIEW_VERSIONS.includes(one)) ?? 'v1';
  return async (objects, desiredAPIVersion) => {
    const [first] = objects;
    const failed = (why: string) =>
      internalError(`conversion webhook for ${first?.apiVersion}, Kind=${first?.kind} failed: ${why}`);
    const uid = randomUUID();
    const request = { uid, desiredAPIVersion, objects };
    const review = { apiVersion: `apiextensions.k8s.io/${version}`, kind: 'ConversionReview', request };
    let response: Answer['response'];
    try {
      ({ response } = (await client.call(webhook.clientConfig ?? {}, TIMEOUT_SECONDS, review)) as Answer);
    } catch (err) {
      throw failed((err as Error).message.replace(/^failed to call webhook: /, ''));
    }
    const { result, convertedObjects = [] } = response ?? {};
    if (result?.status !== 'Success') throw failed(result?.message || 'the response has no status Success');
    if (response?.uid !== uid) throw failed(`the response has the uid ${jsonText(response?.uid ?? '')}`);
    if (convertedObjects.length !== objects.length) {
      throw failed(`the response has ${convertedObjects.length} objects instead of ${objects.length}`);
    }
    return objects.map((object, i) => {
      const made = convertedObjects[i]!;
      if (made?.apiVersion !== desiredAPIVersion || made.kind !== object.kind) {
        throw failed(`the response has an object of ${made?.apiVersion}, Kind=${made?.kind}`);
      }
      return { ...made, metadata: metadataOf(made, object) };
    });
  };
}

/** A webhook may change labels and annotations, and no other metadata. */
function metadataOf(made: KubeObject, { metadata }: KubeObject): KubeObject['metadata'] {
  const { labels: _, annotations: __, ...kept } = metadata;
  const { labels, annotations } = made.metadata ?? {};
  return { ...kept, ...(labels && { labels }), ...(annotations && { annotations }) };
}
