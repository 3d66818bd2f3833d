/**
 * Secrets that a simulated pod would have created, had its program run. Charts have jobs and controllers that make
 * certificates for their other pods, and those pods would wait for ever.
 */
import type { Pod } from '../../api/api-types.js';
import type { ControllerContext } from '../../kit/index.js';

const ACCESS_REVIEWS = { group: 'authorization.k8s.io', version: 'v1', plural: 'subjectaccessreviews' };
const SECRET_FIELDS = ['secret', 'secretRef', 'secretKeyRef'];
const MISSING = /secret "[^"]*" not found/;

/** By namespace, the service account of a simulated pod that has run there and may create Secrets. */
const makers = new WeakMap<ControllerContext, Map<string, string>>();

/** Notes a pod whose container starts. */
export async function noteSecretMaker({ metadata, spec }: Pod, context: ControllerContext): Promise<void> {
  const { namespace = '' } = metadata;
  const account = spec.serviceAccountName || 'default';
  if (account === 'default' || makers.get(context)?.has(namespace)) return;
  const review = await context.client.resource(ACCESS_REVIEWS).create('', {
    apiVersion: 'authorization.k8s.io/v1',
    kind: 'SubjectAccessReview',
    metadata: {},
    spec: {
      user: `system:serviceaccount:${namespace}:${account}`,
      resourceAttributes: { verb: 'create', resource: 'secrets', namespace },
    },
  });
  if (review.status?.allowed === true) makers.set(context, (makers.get(context) ?? new Map()).set(namespace, account));
}

/** Runs a check of a pod's references. A Secret that another pod may have been about to create only causes an event. */
export async function excusingSecrets(
  pod: Pod,
  context: ControllerContext,
  check: (adapt: <T>(part: T) => T) => Promise<unknown>,
): Promise<void> {
  try {
    await check((part) => part);
  } catch (err) {
    const [missing] = MISSING.exec((err as Error).message) ?? [];
    const maker = makers.get(context)?.get(pod.metadata.namespace ?? '');
    if (missing === undefined || maker === undefined) throw err;
    await check(withOptionalSecrets);
    const why = `a simulated pod of service account ${JSON.stringify(maker)} might have created it`;
    context
      .recorder('kubelet')
      .event(pod, 'Warning', 'SecretAssumed', `${missing}; started all the same, since ${why}`);
  }
}

function withOptionalSecrets<T>(part: T): T {
  if (Array.isArray(part)) return part.map(withOptionalSecrets) as T;
  if (typeof part !== 'object' || part === null) return part;
  const fields = Object.entries(part).map(([name, value]) => [
    name,
    SECRET_FIELDS.includes(name) && typeof value === 'object'
      ? { ...value, optional: true }
      : withOptionalSecrets(value),
  ]);
  return Object.fromEntries(fields);
}
