/** Defaults of pods and pod templates that depend on other fields. They only set absent ones, so they are idempotent. */
import type { PodSpec, PodTemplateSpec, Volume } from '../../../../api/api-types.js';
import { getOwn } from '../../../../api/json-value.js';

/** Sets the defaults of a controller's `spec.template`. */
export function setTemplateDefaults(template: PodTemplateSpec | undefined): void {
  if (template) setPodSpecDefaults(template.spec);
}

/** Defaults common to pods and templates. */
function setPodSpecDefaults(spec: PodSpec): void {
  // `serviceAccount` is the deprecated name of the field, kept equal for older clients.
  if (spec.serviceAccountName) spec.serviceAccount = spec.serviceAccountName;
  else if (spec.serviceAccount) spec.serviceAccountName = spec.serviceAccount;
  const { initContainers = [], containers = [], ephemeralContainers = [] } = spec;
  for (const container of [...initContainers, ...containers, ...ephemeralContainers]) {
    container.imagePullPolicy ||= isLatest(container.image ?? '') ? 'Always' : 'IfNotPresent';
  }
  for (const volume of spec.volumes ?? []) if (volumeSources(volume).length === 0) volume.emptyDir = {};
}

/** Defaults of pods only. Templates keep these fields absent, so that later defaults apply to their pods. */
export function setPodDefaults(spec: PodSpec): void {
  setPodSpecDefaults(spec);
  spec.enableServiceLinks ??= true;
  if (spec.terminationGracePeriodSeconds! < 0) spec.terminationGracePeriodSeconds = 1;
  const { initContainers = [], containers = [] } = spec;
  for (const { resources, ports = [] } of [...initContainers, ...containers]) {
    for (const [name, quantity] of Object.entries(resources.limits ?? {})) {
      resources.requests ??= {};
      resources.requests[name] = getOwn(resources.requests, name) ?? quantity;
    }
    if (spec.hostNetwork) for (const port of ports) port.hostPort ||= port.containerPort;
  }
}

/** Without tag and digest an image means `latest`. */
function isLatest(image: string): boolean {
  const [name = '', digest] = image.split('@');
  const last = name.slice(name.lastIndexOf('/') + 1);
  const colon = last.indexOf(':');
  return colon < 0 ? digest === undefined : last.slice(colon + 1) === 'latest';
}

/** Names of a volume's sources: all its fields except `name`. */
export function volumeSources(volume: Volume): string[] {
  return Object.entries(volume).flatMap(([field, value]) => (field !== 'name' && value ? [field] : []));
}
