import type { ServiceAccount } from '../../../api/api-types.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';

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
  columns: [
    NAME,
    text('Secrets', 'How many are named for pods of it.', ({ secrets = [] }) => String(secrets.length)),
    AGE,
  ],
});
