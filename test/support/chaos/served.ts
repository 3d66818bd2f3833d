import type { RawClient } from '../raw-client.js';

/** A member as clients see it. */
export interface ServingMember {
  readonly name: string;
  /** host:port */
  readonly endpoint: string;
}

/** A cluster whose answers are recorded and checked. */
export interface Served {
  /** Folder for the evidence of a failure. */
  readonly dir: string;
  /** Members that serve clients now. */
  readonly members: readonly ServingMember[];
  /** A connection that the cluster keeps. */
  client(name: string): RawClient;
  /** A new connection, which the caller closes. */
  connect(endpoint: string): RawClient;
  /** Waits until all members stand at one revision. @returns that revision */
  converged(timeoutMs?: number): Promise<number>;
}
