/** Validates probes and lifecycle hooks. */
import type { Container, LifecycleHandler, Probe } from '../../../../api/api-types.js';
import type { Field } from '../../field.js';
import type { Rules } from '../../field-rules.js';
import {
  exactlyOne,
  mandatoryOneOf,
  NOT_EMPTY,
  REQUIRED,
  struct,
  validateIntOrName,
  validatePort,
} from '../../field-rules.js';

export const PROBES = ['livenessProbe', 'readinessProbe', 'startupProbe'] as const;

type Handler = LifecycleHandler & Pick<Probe, 'grpc'>;

const HEADER_RULE =
  "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. 'X-Header-Name', regex used for validation is '[-A-Za-z0-9]+')";

const ACTIONS: Rules<Handler> = {
  exec: struct({ command: NOT_EMPTY }),
  httpGet: struct({
    path: REQUIRED,
    port: validateIntOrName,
    scheme: mandatoryOneOf('HTTP', 'HTTPS'),
    httpHeaders(headers) {
      for (const { name } of headers.value ?? []) if (!/^[-A-Za-z0-9]+$/.test(name)) headers.invalid(HEADER_RULE, name);
    },
  }),
  tcpSocket: struct({ port: validateIntOrName }),
  grpc: struct({ port: validatePort }),
  sleep: struct({}),
};
const validateHandler = exactlyOne(ACTIONS, 'handler type');

/** Validates the hooks and probes of a container that may have them. @param grace the pod's, in seconds */
export function validateLife(container: Field<Container>, grace: number): void {
  for (const name of ['postStart', 'preStop'] as const) {
    const hook = container.value.lifecycle?.[name];
    if (!hook) continue;
    const handler = container.at('lifecycle').at(name).with(hook);
    validateHandler(handler);
    const { sleep, ...others } = hook;
    if (!sleep || Object.keys(others).length > 0 || (sleep.seconds >= 0 && sleep.seconds <= grace)) continue;
    const why = `must be non-negative and less than terminationGracePeriodSeconds (${grace})`;
    handler.at('sleep').invalid(why, sleep.seconds);
  }
  for (const name of PROBES) {
    const probe = container.value[name];
    if (probe) validateProbe(container.at(name).with(probe), name === 'readinessProbe');
  }
}

function validateProbe(probe: Field<Probe>, isReadiness: boolean): void {
  validateHandler(probe);
  probe.notNegative('initialDelaySeconds', 'timeoutSeconds', 'periodSeconds', 'successThreshold', 'failureThreshold');
  const grace = probe.at('terminationGracePeriodSeconds');
  const successes = probe.at('successThreshold');
  if (grace.value !== undefined && grace.value <= 0) grace.invalid('must be greater than 0');
  if (isReadiness && grace.value !== undefined) grace.invalid('must not be set for readinessProbes');
  if (!isReadiness && successes.value !== 1) successes.invalid('must be 1');
}
