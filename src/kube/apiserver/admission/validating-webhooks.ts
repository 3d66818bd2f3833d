/** Calls all validating webhooks in parallel. Each must allow the request. */
import type { Kinds } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';
import type { ExpressionTools } from './expressions.js';
import { isExempt, matchesRequest, webhooksOf } from './webhook.js';
import type { WebhookReviewer } from './webhook-review.js';

export function validatingWebhooks(reviewer: WebhookReviewer, tools: ExpressionTools, kinds: Kinds) {
  return {
    name: 'ValidatingAdmissionWebhook',
    /** Reports the first refusal in the order of the configurations, not of the answers. */
    async validate(request) {
      if (isExempt(request)) return;
      const hooks = await webhooksOf(tools.objects, 'validatingwebhookconfigurations');
      const verdicts = await Promise.allSettled(
        hooks.map(async (hook) => {
          const kind = await matchesRequest(hook, request, tools, kinds);
          if (kind !== null) await reviewer.review(hook, request, kind);
        }),
      );
      for (const verdict of verdicts) if (verdict.status === 'rejected') throw verdict.reason;
    },
  } satisfies AdmissionPlugin;
}
