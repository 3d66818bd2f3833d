/** Writes that the server makes for itself. */
import type { UserInfo } from '../../api/request.js';
import type { WriteContext } from './resource.js';

export const SERVER_USER: UserInfo = {
  username: 'system:apiserver',
  uid: '',
  groups: ['system:masters', 'system:authenticated'],
  extra: {},
};

export function serverContext(fieldManager: string): WriteContext {
  return { user: SERVER_USER, dryRun: false, fieldManager, fieldValidation: 'Ignore', warn: () => {} };
}
