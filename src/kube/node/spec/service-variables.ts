/** Variables by which containers find Services. Source: Kubernetes documentation, Service, environment variables. */
import type { Service } from '../../api/api-types.js';
import { reachedAt } from '../host/low-ports.js';

/**
 * `WEB_SERVICE_HOST`, `WEB_SERVICE_PORT`, `WEB_PORT_80_TCP_ADDR` ...; none for Services without an address. Ports are
 * those at which this machine reaches the Service.
 */
export function serviceVariables(service: Service): Record<string, string> {
  const { clusterIP: host = '', ports = [] } = service.spec;
  const first = ports[0];
  if (host === '' || host === 'None' || first === undefined) return {};
  const name = variable(service.metadata.name ?? '');
  const variables: Record<string, string> = {
    [`${name}_SERVICE_HOST`]: host,
    [`${name}_SERVICE_PORT`]: String(reachedAt(first.port)),
  };
  for (const port of ports) {
    if (port.name) variables[`${name}_SERVICE_PORT_${variable(port.name)}`] = String(reachedAt(port.port));
  }
  for (const { port, protocol = 'TCP' } of ports) {
    const url = `${protocol.toLowerCase()}://${host}:${reachedAt(port)}`;
    const prefix = `${name}_PORT_${port}_${protocol}`;
    variables[`${name}_PORT`] ??= url;
    variables[prefix] = url;
    variables[`${prefix}_PROTO`] = protocol.toLowerCase();
    variables[`${prefix}_PORT`] = String(reachedAt(port));
    variables[`${prefix}_ADDR`] = host;
  }
  return variables;
}

function variable(name: string): string {
  return name.toUpperCase().replaceAll('-', '_');
}
