/** Validates probes and lifecycle hooks. */
import type { HTTPHeader, Lifecycle, LifecycleHandler, Probe } from '../../../../api/api-types.js';
import type { Field } from '../../field.js';
import { validateIntOrName, validatePort } from '../../field-rules.js';

export type ProbeName = 'livenessProbe' | 'readinessProbe' | 'startupProbe';

export function validateProbe(probe: Field<Probe>, name: ProbeName): void {
  validateHandler(probe);
  probe.notNegative('initialDelaySeconds', 'timeoutSeconds', 'periodSeconds', 'successThreshold', 'failureThreshold');
  const grace = probe.at('terminationGracePeriodSeconds');
  const successes = probe.at('successThreshold');
  if (name === 'readinessProbe') {
    if (grace.value !== undefined) grace.invalid('must not be set for readinessProbes');
    return;
  }
  if (grace.value !== undefined && grace.value <= 0) grace.invalid('must be greater than 0');
  if (successes.value !== undefined && successes.value !== 1) successes.invalid('must be 1');
}

export function validateLifecycle(lifecycle: Field<Lifecycle>): void {
  for (const field of ['postStart', 'preStop'] as const) {
    const handler = lifecycle.at(field);
    if (handler.value) validateHandler(handler);
  }
}

type Handler = LifecycleHandler & Pick<Probe, 'grpc'>;

/** Validates each action. A handler has exactly one. */
const ACTIONS: Readonly<Record<keyof Handler, (handler: Field<Handler | undefined>) => void>> = {
  exec(handler) {
    const command = handler.at('exec').at('command');
    if (!command.value?.length) command.required();
  },
  httpGet(handler) {
    const action = handler.at('httpGet');
    action.at('path').mandatory();
    validateActionPort(action.at('port'));
    action.at('scheme').mandatoryOneOf(['HTTP', 'HTTPS']);
    for (const header of action.at('httpHeaders').items()) validateHeader(action.at('httpHeaders').with(header.value));
  },
  tcpSocket: (handler) => validateActionPort(handler.at('tcpSocket').at('port')),
  grpc: (handler) => validatePort(handler.at('grpc').at('port')),
  sleep: () => undefined,
};

function validateHandler(handler: Field<Handler | undefined>): void {
  const given = Object.keys(handler.value ?? {}).filter(
    (name): name is keyof Handler => name in ACTIONS && Boolean(handler.at(name as keyof Handler).value),
  );
  if (given.length === 0) handler.required('must specify a handler type');
  given.forEach((name, i) => {
    if (i > 0) handler.at(name).forbidden('may not specify more than 1 handler type');
    else ACTIONS[name](handler);
  });
}

function validateHeader(header: Field<HTTPHeader>): void {
  if (/^[-A-Za-z0-9]+$/.test(header.value.name)) return;
  const rule =
    "a valid HTTP header must consist of alphanumeric characters or '-' (e.g. 'X-Header-Name', regex used for validation is '[-A-Za-z0-9]+')";
  header.invalid(rule, header.value.name);
}

function validateActionPort(port: Field<number | string | undefined>): void {
  validateIntOrName(port.value === '' ? port.with(0) : port);
}
