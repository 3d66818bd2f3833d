/** Interface between the write pipeline and admission. The plug-ins are in kube/admission. */

import type { KubeObject } from '../../api/object.js';
import type { UserInfo } from '../../api/request.js';
import type { Kind, Undo } from '../kinds/kind.js';
import type { NamespaceGuard } from '../registry/index.js';

export type AdmissionOperation = 'CREATE' | 'UPDATE' | 'DELETE' | 'CONNECT';

/** A write, as admission plug-ins see it. */
export interface AdmissionRequest {
  readonly operation: AdmissionOperation;
  readonly kind: Kind;
  readonly subresource: string;
  readonly namespace: string;
  readonly name: string;
  readonly user: UserInfo;
  /** The verb for which the write was authorised: `patch` for an apply, even if it creates. Absent within this process. */
  readonly verb?: string | undefined;
  /** IP address of the client; absent within this process. */
  readonly sourceAddress?: string | undefined;
  readonly dryRun: boolean;
  /** The options object as JSON (CreateOptions, UpdateOptions, DeleteOptions ...). */
  readonly options: Readonly<Record<string, unknown>>;
  /** Mutating plug-ins change it in place. Null on DELETE. */
  readonly object: KubeObject | null;
  /** Null on CREATE. Must not be changed. */
  readonly oldObject: KubeObject | null;
  /** Adds a Warning header to the response. */
  warn(text: string): void;
  /**
   * Registers the undo of a side effect (a charged quota). Undos run in reverse order if the write fails later:
   * refused, retried after a conflict, or an error of the store.
   */
  onFailure?(undo: Undo): void;
  /** Makes the write conditional on the namespace. Only a create of a stored object has this. */
  readonly guardNamespace?: ((guard: NamespaceGuard) => void) | undefined;
}

/** Admission plug-in. Either method may be missing. A refusal is a thrown ApiError. */
export interface AdmissionPlugin {
  readonly name: string;
  admit?(request: AdmissionRequest): Promise<void>;
  validate?(request: AdmissionRequest): Promise<void>;
}

/** Chain of plug-ins: the mutating ones in order, then, after the kind's validation, the validating ones. */
export interface Admission {
  admit(request: AdmissionRequest): Promise<void>;
  validate(request: AdmissionRequest): Promise<void>;
}
