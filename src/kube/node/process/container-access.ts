import type { Pod } from '../../api/api-types.js';

export interface CommandOutcome {
  readonly status: number;
  /** Both streams, as they came. */
  readonly output: string;
}

export interface ContainerAccess {
  readonly host: string;
  /** Port numbers by their names in the container's spec. */
  readonly ports: ReadonlyMap<string, number>;
  /**
   * Runs a command inside the container, and kills it after the timeout.
   * @param timeoutMs 0 for no limit
   * @throws Error if it cannot be started
   */
  readonly run: (command: readonly string[], timeoutMs: number) => Promise<CommandOutcome>;
}

/** @param port a number, or the name of a container's port @throws Error for an unknown name */
export function portOf(port: number | string, ports: ContainerAccess['ports']): number {
  const number = ports.get(String(port)) ?? Number(port);
  if (!Number.isInteger(number)) throw new Error(`port ${JSON.stringify(port)} not found`);
  if (number < 1 || number > 65_535) throw new Error(`invalid port number: ${number}`);
  return number;
}

export function namedPorts({ spec }: Pod, container: string): ReadonlyMap<string, number> {
  const all = [...spec.containers, ...(spec.initContainers ?? [])];
  const ports = all.find((one) => one.name === container)?.ports ?? [];
  return new Map(ports.flatMap(({ name, containerPort }) => (name ? [[name, containerPort] as const] : [])));
}
