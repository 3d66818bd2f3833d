/** Kinds that are not stored: a create returns the object with its status (201). */
import type { KubeObject } from '../../api/object.js';
import type { UserInfo } from '../../api/request.js';

export interface VirtualRequest {
  readonly user: UserInfo;
  /** Namespace in the path; empty for cluster scope. */
  readonly namespace: string;
  /** Parent's name if the handler is a subresource (`serviceaccounts/token`), otherwise empty. */
  readonly name: string;
}

/** Handles a create. May change `object` and return it. Refusals are ApiErrors. */
export type VirtualHandler = (object: KubeObject, request: VirtualRequest) => Promise<KubeObject>;

/** Handlers by `<group>/<resource>`: `authorization.k8s.io/subjectaccessreviews`, `/serviceaccounts/token`. */
export type VirtualHandlers = ReadonlyMap<string, VirtualHandler>;
