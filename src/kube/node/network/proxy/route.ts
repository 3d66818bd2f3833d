import type { Backend } from '../service-table.js';

/** Decides where clients of one address and port are sent. */
export interface Route {
  /** Backends in the order in which they are tried. */
  backends(client: string): readonly Backend[];
  allows(client: string, backend: Backend): boolean;
  chose(client: string, backend: Backend): void;
}

/** Address from which a client's connection is forwarded to a target; undefined: the system chooses. */
export type Source = (client: string, target: string) => string | undefined;

/** Listener for connections or datagrams. */
export interface OpenListener {
  /** Stops accepting. The port is free when this returns. */
  close(): void;
}
