/** Decides which Ingresses are ours. Source: networking/v1 IngressClass. */

import type { Ingress, IngressClass } from '../../../api/api-types.js';
import type { ApiClient } from '../../../kit/index.js';
import { INGRESS_CLASSES, isAlreadyExists } from '../../../kit/index.js';

const NAME = 'keel';
const CONTROLLER = 'keel/ingress';
const DEFAULT_MARK = 'ingressclass.kubernetes.io/is-default-class';
/** Older way to name a class. It works without an IngressClass of that name. */
const ANNOTATION = 'kubernetes.io/ingress.class';

/** @param classes all IngressClasses */
export function isOurs({ metadata, spec }: Ingress, classes: readonly IngressClass[]): boolean {
  const ours = classes.filter((one) => one.spec.controller === CONTROLLER);
  const named = spec.ingressClassName ?? metadata.annotations?.[ANNOTATION];
  if (named !== undefined) {
    const found = classes.find((one) => one.metadata.name === named);
    return found === undefined ? named === NAME : ours.includes(found);
  }
  // An Ingress without a class gets the default one, even if it is older than that.
  return ours.some(isDefault);
}

/** Creates our IngressClass, as the default one if there is none. An existing one is not changed. */
export async function ensureIngressClass(client: ApiClient): Promise<void> {
  const classes = client.resource(INGRESS_CLASSES);
  const { items } = await classes.list('');
  if (items.some((one) => one.metadata.name === NAME)) return;
  const annotations = items.some(isDefault) ? {} : { annotations: { [DEFAULT_MARK]: 'true' } };
  try {
    await classes.create('', {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'IngressClass',
      metadata: { name: NAME, ...annotations },
      spec: { controller: CONTROLLER },
    });
  } catch (err) {
    // Another process created it first.
    if (!isAlreadyExists(err)) throw err;
  }
}

function isDefault({ metadata }: IngressClass): boolean {
  return metadata.annotations?.[DEFAULT_MARK] === 'true';
}
