/** The ports that probes and hooks name. */
import type { Pod } from '../../api/api-types.js';

/** @param port a number, or the name of a container's port @throws Error for an unknown name */
export function portOf(port: number | string, ports: ReadonlyMap<string, number>): number {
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
