import type { ServiceAccount } from '../../../api/api-types.js';
import { AGE, NAME } from '../columns.js';
import { defineKind } from '../define.js';

const ENFORCE = 'kubernetes.io/enforce-mountable-secrets';

const isEnforcing = (account: ServiceAccount | null) => account?.metadata.annotations?.[ENFORCE] !== undefined;

/** References to Secrets keep only their names. */
function keepNames(account: ServiceAccount): void {
  if (account.secrets) account.secrets = account.secrets.map(({ name }) => (name ? { name } : {}));
}

export const serviceAccountKind = defineKind<ServiceAccount>({
  kind: 'ServiceAccount',
  shortNames: ['sa'],
  subresources: [
    {
      name: 'token',
      exchanges: { group: 'authentication.k8s.io', version: 'v1', kind: 'TokenRequest' },
      verbs: ['create'],
    },
  ],
  deleteReturnsObject: true,
  prepareForCreate: keepNames,
  prepareForUpdate: keepNames,
  warnings: (account, old) =>
    isEnforcing(account) && !isEnforcing(old)
      ? [
          `metadata.annotations[${ENFORCE}]: deprecated in v1.32+; prefer separate namespaces to isolate access to mounted secrets`,
        ]
      : [],
  columns: [NAME, AGE],
});
