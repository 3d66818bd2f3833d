/** Sends AdmissionReviews to webhooks and checks their responses. Source: admission.k8s.io. */
import { randomUUID } from 'node:crypto';
import { ApiError, badRequest, internalError } from '../../api/api-error.js';
import { jsonText, parseWhole } from '../../api/encoding/whole-json.js';
import type { JsonObject, KubeObject } from '../../api/object.js';
import type { Kind } from '../kinds/kind.js';
import type { AdmissionRequest } from '../rest/admission.js';
import { converted } from './equivalent.js';
import { requestJson } from './expressions.js';
import type { Webhook } from './webhook.js';
import type { ServiceResolver } from './webhook-client.js';
import { WebhookCallError, WebhookClient } from './webhook-client.js';

const GROUP = 'admission.k8s.io';
/** Versions of AdmissionReview, which differ in what a response must contain. */
const VERSIONS: readonly string[] = ['v1', 'v1beta1'];
const DEFAULT_TIMEOUT_SECONDS = 10;
const WARNING_MAX = 256;

interface ReviewResponse {
  uid?: string;
  allowed?: boolean;
  patchType?: string;
  /** JSON Patch in base64. */
  patch?: string;
  warnings?: string[];
  status?: { code?: number; message?: string; reason?: string; details?: Record<string, unknown> };
}

/** Operations of the JSON Patch, or null if the webhook changes nothing or its failure is ignored. */
export type ReviewOutcome = readonly JsonObject[] | null;

export class WebhookReviewer {
  readonly #client: WebhookClient;

  constructor(services?: ServiceResolver) {
    this.#client = new WebhookClient(services);
  }

  stop(): void {
    this.#client.stop();
  }

  /**
   * @param kind version in which the webhook sees the object; its patch applies to that version
   * @throws ApiError if the webhook denies the request, or fails and has failurePolicy Fail
   */
  async review(hook: Webhook, request: AdmissionRequest, kind: Kind): Promise<ReviewOutcome> {
    if (request.dryRun && hook.sideEffects !== 'None' && hook.sideEffects !== 'NoneOnDryRun') {
      throw badRequest(`admission webhook ${JSON.stringify(hook.name)} does not support dry run`);
    }
    try {
      const response = await this.#callWebhook(hook, request, kind);
      for (const warning of response.warnings ?? []) request.warn(warning.slice(0, WARNING_MAX));
      if (response.allowed !== true) throw denied(hook.name, response);
      return patchOf(response);
    } catch (error) {
      if (!(error instanceof WebhookCallError)) throw error;
      if (hook.failurePolicy === 'Ignore') return null;
      throw internalError(`failed calling webhook ${JSON.stringify(hook.name)}: ${error.message}`);
    }
  }

  async #callWebhook(hook: Webhook, request: AdmissionRequest, kind: Kind): Promise<ReviewResponse> {
    const accepted = hook.admissionReviewVersions ?? ['v1'];
    const version = accepted.find((one) => VERSIONS.includes(one));
    if (version === undefined) {
      throw new WebhookCallError('webhook does not accept known AdmissionReview versions (v1, v1beta1)');
    }
    const apiVersion = `${GROUP}/${version}`;
    const uid = randomUUID();
    const timeout = hook.timeoutSeconds ?? DEFAULT_TIMEOUT_SECONDS;
    const answer = await this.#client.call(hook.clientConfig, timeout, reviewOf(apiVersion, request, kind, uid));
    return checked(answer, apiVersion, uid);
  }
}

function reviewOf(apiVersion: string, request: AdmissionRequest, seen: Kind, uid: string): unknown {
  const shown = (what: KubeObject | null) => what && converted(what, request.kind, seen);
  const [object, oldObject] = [shown(request.object), shown(request.oldObject)];
  return {
    kind: 'AdmissionReview',
    apiVersion,
    request: { uid, ...requestJson(request, seen), object, oldObject },
  };
}

function invalidAnswer(why: string): WebhookCallError {
  return new WebhookCallError(`received invalid webhook response: ${why}`);
}

function checked(answer: unknown, apiVersion: string, uid: string): ReviewResponse {
  const review = (answer ?? {}) as { apiVersion?: string; kind?: string; response?: ReviewResponse | null };
  if (review.apiVersion !== apiVersion || review.kind !== 'AdmissionReview') {
    const [group = '', version = ''] = String(review.apiVersion ?? '').split('/');
    const got = `${group}/${version}, Kind=${review.kind ?? ''}`;
    throw invalidAnswer(`expected webhook response of ${apiVersion}, Kind=AdmissionReview, got ${got}`);
  }
  const { response } = review;
  if (response === undefined || response === null) throw invalidAnswer('webhook response is missing');
  const { warnings } = response;
  if (warnings && !(Array.isArray(warnings) && warnings.every((one) => typeof one === 'string'))) {
    throw invalidAnswer('response.warnings is no list of strings');
  }
  if (apiVersion.endsWith('beta1')) return response;
  if (response.uid !== uid) {
    throw invalidAnswer(`expected response.uid=${jsonText(uid)}, got ${jsonText(response.uid ?? '')}`);
  }
  const hasPatch = (response.patch ?? '') !== '';
  if (hasPatch && response.patchType !== 'JSONPatch') {
    throw invalidAnswer(
      response.patchType
        ? `webhook returned invalid response.patchType of ${jsonText(response.patchType)}`
        : 'webhook returned response.patch but not response.patchType',
    );
  }
  if (!hasPatch && response.patchType) {
    throw invalidAnswer('webhook returned response.patchType but not response.patch');
  }
  return response;
}

/** Makes the refusal: 400, unless the webhook returned another error code. */
function denied(name: string, { status }: ReviewResponse): ApiError {
  const by = `admission webhook ${JSON.stringify(name)} denied the request`;
  const why = status?.message || status?.reason;
  const code = Math.max(status?.code ?? 0, 400);
  return new ApiError(code, status?.reason ?? '', why ? `${by}: ${why}` : `${by} without explanation`, status?.details);
}

function patchOf({ patch }: ReviewResponse): ReviewOutcome {
  if (!patch) return null;
  let operations: unknown;
  try {
    operations = parseWhole(Buffer.from(patch, 'base64').toString('utf8'));
  } catch (error) {
    throw internalError(`invalid character in the webhook's patch: ${(error as Error).message}`);
  }
  if (!Array.isArray(operations)) throw internalError("the webhook's patch is no list of operations");
  return operations.length === 0 ? null : (operations as JsonObject[]);
}
