/**
 * Calls the mutating webhooks one after another. Webhooks with reinvocationPolicy IfNeeded are called again if the
 * object changed after their first call.
 */
import { isDeepStrictEqual } from 'node:util';
import { ApiError, internalError } from '../../api/api-error.js';
import type { JsonObject, KubeObject } from '../../api/object.js';
import { applyJsonPatch } from '../../api/patch/json-patch.js';
import { conform, TypeMismatchError } from '../../api/schema/conform.js';
import type { Kind, Kinds } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import { converted, replaceFields } from './equivalent.js';
import type { ExpressionTools } from './expressions.js';
import type { Webhook } from './webhook.js';
import { isExempt, matchesRequest, webhooksOf } from './webhook.js';
import type { WebhookReviewer } from './webhook-review.js';

/**
 * @param again earlier plug-ins, run once more after webhooks changed the object: an added container needs its token,
 * its limits ...
 * @param wasChanged tells whether one of those asks for that second run
 */
export function mutatingWebhooks(
  reviewer: WebhookReviewer,
  tools: ExpressionTools,
  kinds: Kinds,
  again: readonly AdmissionPlugin[],
  wasChanged: (request: AdmissionRequest) => boolean = () => false,
) {
  return {
    name: 'MutatingAdmissionWebhook',
    async admit(request) {
      const hooks = isExempt(request) ? [] : await webhooksOf(tools.objects, 'mutatingwebhookconfigurations');
      let changed = wasChanged(request);
      if (hooks.length === 0 && !changed) return;
      /** Webhooks called before a later change. */
      const stale = new Set<Webhook>();
      const asked: Webhook[] = [];
      for (const hook of hooks) {
        const kind = await matchesRequest(hook, request, tools, kinds);
        if (kind === null) continue;
        if (await run(hook, request, kind)) {
          changed = true;
          for (const earlier of asked) stale.add(earlier);
        }
        asked.push(hook);
      }
      if (!changed) return;
      if (await runAgain(request)) for (const hook of asked) stale.add(hook);
      for (const hook of asked) {
        if (hook.reinvocationPolicy !== 'IfNeeded' || !stale.has(hook)) continue;
        const kind = await matchesRequest(hook, request, tools, kinds);
        if (kind !== null) await run(hook, request, kind);
      }
    },
  } satisfies AdmissionPlugin;

  /** @returns whether the object was changed */
  async function run(hook: Webhook, request: AdmissionRequest, kind: Kind): Promise<boolean> {
    const patch = await reviewer.review(hook, request, kind);
    const { object } = request;
    if (patch === null || object === null) return false;
    const after = patched(kind, converted(object, request.kind, kind), patch);
    const back = converted(after, kind, request.kind);
    if (isDeepStrictEqual(object, back)) return false;
    replaceFields(object, back);
    return true;
  }

  async function runAgain(request: AdmissionRequest): Promise<boolean> {
    const before = structuredClone(request.object);
    for (const plugin of again) await plugin.admit?.(request);
    return !isDeepStrictEqual(before, request.object);
  }
}

/** Applies a webhook's patch. Unknown fields are dropped and defaults are set, as in a client's request. */
function patched(kind: Kind, before: KubeObject, patch: readonly JsonObject[]): KubeObject {
  try {
    const after = applyJsonPatch(before as unknown as JsonObject, patch);
    if (after.kind !== kind.kind) return after as unknown as KubeObject;
    const fitted = conform(kind.schema, after).value as unknown as KubeObject;
    fitted.metadata ??= {};
    kind.setDefaults?.(fitted);
    return fitted;
  } catch (error) {
    if (error instanceof ApiError || error instanceof TypeMismatchError) throw internalError(error.message);
    throw error;
  }
}
