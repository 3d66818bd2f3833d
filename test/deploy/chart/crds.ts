/** The CRDs of cert-manager and the Prometheus operator, with the schemas that the libraries @kubernetes-models have from them. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { findProgram } from '../../support/programs/binaries.js';

export function operatorCrds(): object[] {
  return [
    crdOf('cert-manager', 'cert-manager.io', 'Certificate'),
    crdOf('prometheus-operator', 'monitoring.coreos.com', 'ServiceMonitor'),
    crdOf('prometheus-operator', 'monitoring.coreos.com', 'PrometheusRule'),
  ];
}

function crdOf(library: string, group: string, kind: string): object {
  const folder = join(findProgram('kubernetes-models') as string, '@kubernetes-models', library);
  // A model does not export its schema. Later versions of the libraries have only compiled validators.
  const [json] = /(?<=^const schema = ){.*?^}/ms.exec(readFileSync(join(folder, group, 'v1', `${kind}.mjs`), 'utf8'))!;
  // The only unions in these specs are of integers and strings.
  const { properties } = JSON.parse(json, (_key, value) =>
    value?.anyOf || value?.oneOf ? { 'x-kubernetes-int-or-string': true } : value,
  );
  const plural = `${kind.toLowerCase()}s`;
  const schema = { openAPIV3Schema: { type: 'object', properties: { spec: properties.spec } } };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${plural}.${group}` },
    spec: {
      group,
      scope: 'Namespaced',
      names: { kind, plural },
      versions: [{ name: 'v1', served: true, storage: true, schema }],
    },
  };
}
