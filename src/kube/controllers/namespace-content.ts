/** Keeps in every namespace the service account `default` and the ConfigMap `kube-root-ca.crt`, which pods mount. */

import type { KubeObject } from '../api/object.js';
import type { Gvr, StartController } from '../kit/index.js';
import {
  CONFIG_MAPS,
  isAlreadyExists,
  isNamespaceTerminating,
  isNotFound,
  NAMESPACES,
  on,
  runController,
  SERVICE_ACCOUNTS,
} from '../kit/index.js';
import { isTerminating } from './pods.js';

const CA_DESCRIPTION =
  'The authority that signs the certificate of the API server; pods check the server by it and nothing else.';

export const DEFAULT_ACCOUNT: KubeObject = { apiVersion: 'v1', kind: 'ServiceAccount', metadata: { name: 'default' } };

export const startServiceAccounts = inEveryNamespace('serviceaccount-controller', SERVICE_ACCOUNTS, DEFAULT_ACCOUNT);

/** @param ca PEM of the authority that signed the server's certificate */
export function rootCaMap(ca: string): KubeObject {
  return {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: { name: 'kube-root-ca.crt', annotations: { 'kubernetes.io/description': CA_DESCRIPTION } },
    data: { 'ca.crt': ca },
  };
}

export function publishRootCa(ca: string): StartController {
  return inEveryNamespace('root-ca-certificate-publisher-controller', CONFIG_MAPS, rootCaMap(ca));
}

/** Creates the object where it is missing, and restores its data. */
function inEveryNamespace(name: string, gvr: Gvr, wanted: KubeObject): StartController {
  const own = wanted.metadata.name ?? '';
  return (context) => {
    const namespaces = context.informers.of(NAMESPACES);
    const objects = context.informers.of(gvr);
    const client = context.client.resource(gvr);
    return runController(context, {
      name,
      sources: [
        on(namespaces, ({ metadata }) => [metadata.name ?? '']),
        on(objects, ({ metadata }) => (metadata.name === own ? [metadata.namespace ?? ''] : [])),
      ],
      async sync(namespace) {
        const within = namespaces.get('', namespace);
        if (within === undefined || isTerminating(within)) return;
        const actual = objects.get(namespace, own);
        try {
          if (actual === undefined) await client.create(namespace, wanted);
          else if (actual.data?.['ca.crt'] !== wanted.data?.['ca.crt']) {
            await client.update(namespace, { ...actual, data: wanted.data });
          }
        } catch (err) {
          // Created by another, or going with its namespace: the informers will show it.
          if (!isAlreadyExists(err) && !isNamespaceTerminating(err) && !isNotFound(err)) throw err;
        }
      },
    });
  };
}
