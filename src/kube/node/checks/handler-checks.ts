/** Probes and hooks that a kubelet cannot run, whatever the container does. */
import type { Container, ContainerStatus, LifecycleHandler, Pod, Probe } from '../../api/api-types.js';
import type { Finding } from '../runtime/finding.js';
import { namedPorts, portOf } from '../spec/ports.js';

/** @returns why the handler's port cannot be resolved, or null */
export function portError(
  pod: Pod,
  container: string,
  { httpGet, tcpSocket }: Probe | LifecycleHandler,
): string | null {
  const port = (httpGet ?? tcpSocket)?.port;
  try {
    if (typeof port === 'string') portOf(port, namedPorts(pod, container));
    return null;
  } catch (err) {
    return (err as Error).message;
  }
}

export function* hookFindings({ tcpSocket }: LifecycleHandler): Iterable<Finding> {
  if (tcpSocket) yield { reason: 'a failed hook', message: 'invalid handler: a hook cannot use tcpSocket' };
}

/**
 * Removes the handlers that a simulated container has passed already. Earlier releases let every probe and hook pass,
 * and a container that they have started must keep running.
 * @param found the container's status when this kubelet took it over
 */
export function withoutPassedHandlers(
  container: Container,
  found: Pick<ContainerStatus, 'started' | 'ready'>,
): Container {
  if (!found.started) return container;
  const { startupProbe, livenessProbe, readinessProbe } = container;
  const passing = ({ exec: _exec, httpGet: _http, tcpSocket: _tcp, ...timing }: Probe): Probe => timing;
  const { postStart: _done, ...lifecycle } = container.lifecycle ?? {};
  return {
    ...container,
    ...(startupProbe && { startupProbe: passing(startupProbe) }),
    ...(livenessProbe && { livenessProbe: passing(livenessProbe) }),
    ...(readinessProbe && found.ready && { readinessProbe: passing(readinessProbe) }),
    lifecycle,
  };
}
