import type { HTTPIngressPath, Ingress, IngressBackend, IngressClass, IngressSpec } from '../../../api/api-types.js';
import { checkDnsLabel, checkDnsSubdomain, checkPathSegment, checkWildcardSubdomain } from '../../../api/names.js';
import { balancerWarnings, validateBalancerAddresses } from '../address-rules.js';
import { AGE, cutList, NAME, NONE, nameOrDefault, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { checkPortName, ifSet, mandatory, matches, struct, validatePort } from '../field-rules.js';
import { isIp } from '../ip.js';

const SHOWN_HOSTS = 3;

function checkHost(host: string): string[] {
  return host.includes('*') ? checkWildcardSubdomain(host) : checkDnsSubdomain(host);
}

const validateReference = struct<{ apiGroup?: string; kind: string; name: string }>({
  apiGroup: ifSet<string>(matches(checkDnsSubdomain)),
  kind: mandatory(checkPathSegment),
  name: mandatory(checkPathSegment),
});

function validateBackend(backend: Field<IngressBackend | undefined>): void {
  const { service, resource } = backend.value ?? {};
  if (service && resource) return backend.invalid('cannot set both resource and service backends', '');
  if (resource) return validateReference(backend.at('resource'));
  if (!service) return backend.invalid('resource or service backend is required', '');
  backend.at('service').at('name').mandatory(checkDnsLabel);
  const port = backend.at('service').at('port');
  const { name, number } = service.port;
  if (name && number) backend.invalid('cannot set both port name & port number', '');
  else if (name) port.at('name').matches(checkPortName);
  else if (number) validatePort(port.at('number'));
  else backend.required('port name or number is required');
}

const FORBIDDEN_PARTS = ['//', '/./', '/../', '%2f', '%2F'];

function checkPath(path: string): string[] {
  if (!path.startsWith('/')) return ['must be an absolute path'];
  const end = ['/..', '/.'].find((one) => path.endsWith(one));
  return [
    ...FORBIDDEN_PARTS.filter((part) => path.includes(part)).map((part) => `must not contain '${part}'`),
    ...(end === undefined ? [] : [`cannot end with '${end}'`]),
  ];
}

function validatePath(path: Field<HTTPIngressPath>): void {
  const { pathType } = path.value;
  if (pathType === undefined) return path.at('pathType').required('pathType must be specified');
  path.at('pathType').oneOf(['Exact', 'ImplementationSpecific', 'Prefix']);
  if (pathType === 'Exact' || pathType === 'Prefix') path.at('path').matches(checkPath);
  else if (pathType === 'ImplementationSpecific')
    path.at('path').optional((text) => (text.startsWith('/') ? [] : ['must be an absolute path']));
  validateBackend(path.at('backend'));
}

function validateSpec(spec: Field<IngressSpec>): void {
  const { rules = [], defaultBackend } = spec.value;
  if (rules.length === 0 && !defaultBackend) {
    spec.invalid('either `defaultBackend` or `rules` must be specified', null);
  }
  if (defaultBackend) validateBackend(spec.at('defaultBackend'));
  for (const rule of spec.at('rules').items()) {
    rule.at('host').optional((host) => (isIp(host) ? ['must be a DNS name, not an IP address'] : checkHost(host)));
    if (!rule.value.http) continue;
    rule.at('http').at('paths').notEmpty();
    for (const path of rule.at('http').at('paths').items()) validatePath(path);
  }
  for (const tls of spec.at('tls').items()) {
    for (const host of tls.at('hosts').items()) host.matches(checkHost);
    tls.at('secretName').optional(checkDnsSubdomain);
  }
  if (spec.value.ingressClassName !== undefined) spec.at('ingressClassName').matches(checkDnsSubdomain);
}

const CLASS_ANNOTATION = 'kubernetes.io/ingress.class';

export const ingressKind = defineKind<Ingress>({
  group: 'networking.k8s.io',
  kind: 'Ingress',
  shortNames: ['ing'],
  storageDir: 'ingress',
  hasGeneration: true,
  validate: (object) => validateSpec(object.at('spec')),
  validateCreate(object) {
    const { metadata, spec } = object.value;
    const given = metadata.annotations?.[CLASS_ANNOTATION];
    if (given === undefined || spec.ingressClassName === undefined || given === spec.ingressClassName) return;
    const why = 'must match `ingressClassName` when both are specified';
    object.as(`annotations.${CLASS_ANNOTATION}`).invalid(why, given);
  },
  validateStatusUpdate: (object) => validateBalancerAddresses(object.at('status').at('loadBalancer').at('ingress')),
  statusWarnings: balancerWarnings,
  warnings: ({ metadata, spec }, old) =>
    old !== null || spec.ingressClassName || metadata.annotations?.[CLASS_ANNOTATION] === undefined
      ? []
      : [`annotation "${CLASS_ANNOTATION}" is deprecated, please use 'spec.ingressClassName' instead`],
  columns: [
    NAME,
    text('Class', 'Whose business it is.', ({ spec }) => spec.ingressClassName || NONE),
    text('Hosts', 'Which hosts it is for.', ({ spec: { rules = [] } }) => {
      const hosts = rules.flatMap(({ host }) => (host ? [host] : []));
      return cutList(hosts, SHOWN_HOSTS, '*');
    }),
    text('Address', 'Where it is reached.', ({ status: { loadBalancer } }) => {
      return (loadBalancer.ingress ?? []).flatMap(({ ip, hostname }) => ip || hostname || []).join(',');
    }),
    text('Ports', 'On which ports.', ({ spec }) => (spec.tls?.length ? '80, 443' : '80')),
    AGE,
  ],
});

const CONTROLLER_BYTES_MAX = 250;

function validateController(controller: Field<string | undefined>): void {
  const { value: name } = controller;
  if (!name) return controller.required();
  if (name.length > CONTROLLER_BYTES_MAX) controller.tooLong(CONTROLLER_BYTES_MAX);
  const slash = name.indexOf('/');
  if (slash < 1 || slash === name.length - 1) {
    controller.invalid('must be a domain-prefixed path (such as "acme.io/foo")');
    return;
  }
  controller.with(name.slice(0, slash)).matches(checkDnsSubdomain);
  const path = name.slice(slash + 1);
  if (!/^[\w/\-.~%!$&'()*+,;=:]+$/.test(path)) controller.invalid('must have only the characters of a URL path', path);
}

export const ingressClassKind = defineKind<IngressClass>({
  group: 'networking.k8s.io',
  kind: 'IngressClass',
  namespaced: false,
  hasGeneration: true,
  validate(object) {
    validateController(object.at('spec').at('controller'));
    const parameters = object.at('spec').at('parameters');
    if (!parameters.value) return;
    validateReference(parameters);
    parameters.at('scope').oneOf(['Cluster', 'Namespace']);
    const { scope, namespace } = parameters.value;
    const why = `\`parameters.scope\` is set to '${scope}'`;
    if (scope === 'Namespace' && namespace === undefined) parameters.at('namespace').required(why);
    else if (scope === 'Namespace') parameters.at('namespace').matches(checkDnsLabel);
    if (scope === 'Cluster' && namespace !== undefined) parameters.at('namespace').forbidden(why);
  },
  validateUpdate: (object, old) => object.at('spec').at('controller').unchanged(old.spec.controller),
  columns: [
    nameOrDefault('ingressclass.kubernetes.io/is-default-class'),
    text('Controller', 'Who serves it.', ({ spec }) => spec.controller ?? ''),
    text('Parameters', 'Settings of the controller.', ({ spec: { parameters } }) => {
      if (!parameters) return NONE;
      const { kind, apiGroup, name } = parameters;
      return `${kind}${apiGroup ? `.${apiGroup}` : ''}/${name}`;
    }),
    AGE,
  ],
});
