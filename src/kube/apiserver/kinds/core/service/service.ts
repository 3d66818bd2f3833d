import type { Service } from '../../../../api/api-types.js';
import { balancerWarnings } from '../../address-rules.js';
import { AGE, labelsText, NAME, NONE, selectorColumn, text } from '../../columns.js';
import { defineKind } from '../../define.js';
import type { KindSettings } from '../../kind.js';
import { carryOver, complete, setServiceDefaults } from './service-defaults.js';
import { validateService, validateServiceStatus, validateServiceUpdate, warnOfService } from './service-validation.js';

function externalAddress({ spec, status }: Service): string {
  const { type, externalIPs: own = [], externalName } = spec;
  if (type === 'ExternalName') return externalName || NONE;
  if (type !== 'LoadBalancer') return own.join(',') || NONE;
  const given = (status.loadBalancer.ingress ?? []).flatMap(({ ip, hostname }) => ip || hostname || []);
  return [...given, ...own].join(',') || '<pending>';
}

function portsText({ spec: { ports = [] } }: Service): string {
  const texts = ports.map(({ port, nodePort, protocol }) => `${port}${nodePort ? `:${nodePort}` : ''}/${protocol}`);
  return texts.join(',') || NONE;
}

export function serviceKind({ serviceHooks: hooks }: KindSettings) {
  return defineKind<Service>({
    kind: 'Service',
    shortNames: ['svc'],
    categories: ['all'],
    storageDir: 'services/specs',
    subresources: [
      {
        name: 'proxy',
        exchanges: { group: '', version: 'v1', kind: 'ServiceProxyOptions' },
        verbs: ['create', 'delete', 'get', 'patch', 'update'],
      },
    ],
    nameRule: 'dns-label',
    allowCreateOnUpdate: true,
    deleteReturnsObject: true,
    setDefaults: setServiceDefaults,
    prepareForCreate: complete,
    prepareForUpdate: carryOver,
    validate: validateService,
    validateUpdate: (object, old) => validateServiceUpdate(object.at('spec'), old.spec),
    validateStatusUpdate: validateServiceStatus,
    warnings: warnOfService,
    statusWarnings: balancerWarnings,
    ...(hooks && { hooks }),
    fieldSelectors: {
      'spec.clusterIP': ({ spec }) => spec.clusterIP ?? '',
      'spec.type': ({ spec }) => spec.type ?? '',
    },
    columns: [
      NAME,
      text('Type', 'How it is reached.', ({ spec }) => spec.type ?? ''),
      text('Cluster-IP', 'Its address inside of the cluster.', ({ spec }) => spec.clusterIP || NONE),
      text('External-IP', 'Its addresses outside of the cluster.', externalAddress),
      text('Port(s)', 'Its ports, with those of the nodes.', portsText),
      AGE,
      selectorColumn(({ spec }) => labelsText(spec.selector)),
    ],
  });
}
