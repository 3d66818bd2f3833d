/**
 * Fills Secrets of the type service-account-token. Their token does not expire, but is bound to the Secret: deleting
 * the Secret revokes it. The Secrets are deleted with their service account. Source: Kubernetes service accounts,
 * manually created tokens.
 */

import type { Secret, ServiceAccount } from '../api/api-types.js';
import type { StartController } from '../kit/index.js';
import { keyOf, on, orNull, runController, SECRETS, SERVICE_ACCOUNTS, splitKey } from '../kit/index.js';
import { isTerminating } from './pods.js';
import { deleteSeen } from './seen-objects.js';

const TYPE = 'kubernetes.io/service-account-token';
const NAME = 'kubernetes.io/service-account.name';
const UID = 'kubernetes.io/service-account.uid';
/** 100 years, because every token needs an expiry. */
const SECONDS = 100 * 365 * 24 * 3600;

/** @param ca PEM for the entry `ca.crt` */
export function tokenSecrets(ca: string): StartController {
  return (context) => {
    const secrets = context.informers.of(SECRETS);
    const accounts = context.informers.of(SERVICE_ACCOUNTS);
    const client = context.client.resource(SECRETS);

    async function tokenFor({ metadata }: Secret, account: ServiceAccount): Promise<string> {
      const { namespace = '', name = '', uid = '' } = metadata;
      const boundObjectRef = { apiVersion: 'v1', kind: 'Secret', name, uid };
      const answer = await context.client
        .resource(SERVICE_ACCOUNTS)
        .post(namespace, account.metadata.name ?? '', 'token', {
          apiVersion: 'authentication.k8s.io/v1',
          kind: 'TokenRequest',
          metadata: { uid: account.metadata.uid },
          spec: { expirationSeconds: SECONDS, boundObjectRef },
        });
      return answer.status.token;
    }

    return runController(context, {
      name: 'serviceaccount-token-controller',
      sources: [
        on(secrets, (secret) => (accountOf(secret) === '' ? [] : [keyOf(secret)])),
        on(accounts, ({ metadata }) => {
          const own = secrets.list(metadata.namespace).filter((secret) => accountOf(secret) === metadata.name);
          return own.map(keyOf);
        }),
      ],
      async sync(key) {
        const { namespace, name } = splitKey(key);
        const secret = secrets.get(namespace, name);
        if (secret === undefined || isTerminating(secret)) return;
        const { annotations = {} } = secret.metadata;
        const account = await orNull(context.client.resource(SERVICE_ACCOUNTS).get(namespace, accountOf(secret)));
        // The service account was deleted, or replaced by another of the same name.
        if (account === null || (annotations[UID] ?? account.metadata.uid) !== account.metadata.uid) {
          await deleteSeen(client, secret, { ifUnchanged: true });
          return;
        }
        const { data = {} } = secret;
        const wanted: Record<string, string> = {
          'ca.crt': base64(ca),
          namespace: base64(namespace),
          token: data.token || base64(await tokenFor(secret, account)),
        };
        const isWhole = Object.entries(wanted).every(([field, value]) => data[field] === value);
        if (isWhole && annotations[UID] !== undefined) return;
        const metadata = { ...secret.metadata, annotations: { ...annotations, [UID]: account.metadata.uid ?? '' } };
        await orNull(client.update(namespace, { ...secret, metadata, data: { ...data, ...wanted } }));
      },
    });
  };
}

/** Returns the service account that a Secret is a token of, or ''. */
function accountOf({ type, metadata }: Secret): string {
  return type === TYPE ? (metadata.annotations?.[NAME] ?? '') : '';
}

function base64(text: string): string {
  return Buffer.from(text, 'utf8').toString('base64');
}
