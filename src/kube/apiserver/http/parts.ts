/** Dependencies of the server, assembled in app/. */

import type { UserInfo } from '../../api/request.js';
import type { Credentials } from '../authn/index.js';
import type { Authorizer } from '../authz/authorizer.js';
import type { Kind, Kinds } from '../kinds/kind.js';
import type { ObjectStore } from '../registry/object-store.js';
import type { Admission } from '../rest/admission.js';
import type { Resources } from '../rest/resource.js';
import type { VirtualHandlers } from '../rest/virtual.js';

export interface ServerParts {
  readonly kinds: Kinds;
  /** Waits for a CRD that this server is just establishing. */
  readonly whenServed?: (name: string) => Promise<void>;
  readonly resources: Resources;
  /** Store of a kind, for writes that its resource does not allow (bindings). */
  storeOf(kind: Kind): ObjectStore;
  /** @throws ApiError 401 */
  authenticate(credentials: Credentials): Promise<UserInfo>;
  readonly authorizer: Authorizer;
  readonly admission: Admission;
  readonly virtual: VirtualHandlers;
  /** ms since the epoch. */
  readonly now: () => number;
}
