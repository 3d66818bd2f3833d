/** Refuses pods that violate the Pod Security Standard of their namespace, and warns about such templates. */

import { forbidden } from '../../../api/api-error.js';
import type { Pod, PodTemplateSpec } from '../../../api/api-types.js';
import { invalidObject } from '../../../api/field-error.js';
import { equalJson } from '../../../api/json-value.js';
import type { KubeObject } from '../../../api/object.js';
import type { ObjectReader } from '../../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../../rest/admission.js';
import { allContainers } from './offenders.js';
import type { Policy } from './policy.js';
import { checkPolicyLabels, minorOf, policyOf } from './policy.js';
import { LEVELS, violationsOf } from './standards.js';

const TEMPLATES: readonly string[] = [
  'podtemplates',
  'replicationcontrollers',
  'replicasets.apps',
  'deployments.apps',
  'statefulsets.apps',
  'daemonsets.apps',
  'jobs.batch',
  'cronjobs.batch',
];

export function podSecurity(cached: ObjectReader) {
  return {
    name: 'PodSecurity',
    async validate(request) {
      const { kind, object, operation, subresource } = request;
      if (object === null || (operation !== 'CREATE' && operation !== 'UPDATE')) return;
      const plural = kind.group === '' ? kind.plural : `${kind.plural}.${kind.group}`;
      if (plural === 'pods' && (subresource === '' || subresource === 'ephemeralcontainers')) {
        await checkPod(request, object as Pod);
      } else if (subresource !== '') return;
      else if (plural === 'namespaces') await checkNamespace(request, object);
      else if (TEMPLATES.includes(plural)) {
        const template = templateOf(object);
        if (template?.spec) warnOf(request, policyOf(await namespaceOf(request), 'warn'), template);
      }
    },
  } satisfies AdmissionPlugin;

  function namespaceOf({ namespace }: AdmissionRequest): Promise<KubeObject | null> {
    return cached.get('', 'namespaces', '', namespace);
  }

  async function checkPod(request: AdmissionRequest, pod: Pod): Promise<void> {
    // A pod may be older than the policy. Only an update that makes it run another image is checked.
    if (request.oldObject !== null && equalJson(imagesOf(pod), imagesOf(request.oldObject as Pod))) return;
    const namespace = await namespaceOf(request);
    const enforced = policyOf(namespace, 'enforce');
    const text = violationText(enforced, pod);
    if (text !== undefined) throw forbidden({ group: '', plural: 'pods' }, request.name, `violates ${text}`);
    warnOf(request, policyOf(namespace, 'warn'), pod);
  }

  async function checkNamespace(request: AdmissionRequest, namespace: KubeObject): Promise<void> {
    const { oldObject, name } = request;
    const errors = checkPolicyLabels(namespace, oldObject);
    if (errors.length > 0) throw invalidObject('', 'Namespace', name, errors);
    if (oldObject === null) return;
    const now = policyOf(namespace, 'enforce');
    const before = policyOf(oldObject, 'enforce');
    const stricter = LEVELS.indexOf(now.level) > LEVELS.indexOf(before.level);
    if (now.level === 'privileged' || (!stricter && now.version === before.version)) return;
    const lines = linesAbout(await cached.list('', 'pods', name), now);
    if (lines.length === 0) return;
    request.warn(`existing pods in namespace "${name}" violate the new PodSecurity enforce level "${policyText(now)}"`);
    for (const line of lines) request.warn(line);
  }
}

function imagesOf({ spec }: Pod): string[] {
  return allContainers(spec).map(({ image = '' }) => image);
}

function templateOf(object: KubeObject): PodTemplateSpec | undefined {
  return object.template ?? object.spec?.template ?? object.spec?.jobTemplate?.spec?.template;
}

function policyText({ level, version }: Policy): string {
  return `${level}:${version}`;
}

/** Returns `PodSecurity "restricted:latest": <violations>`, or undefined if there are none. */
function violationText(policy: Policy, { metadata, spec }: PodTemplateSpec): string | undefined {
  const violations = violationsOf(policy.level, spec, metadata?.annotations, minorOf(policy)).map(
    ({ title, detail }) => `${title} (${detail})`,
  );
  return violations.length === 0 ? undefined : `PodSecurity "${policyText(policy)}": ${violations.join(', ')}`;
}

function warnOf(request: AdmissionRequest, policy: Policy, pod: PodTemplateSpec): void {
  const text = violationText(policy, pod);
  if (text !== undefined) request.warn(`would violate ${text}`);
}

/** Returns one line for all pods with the same violations. */
function linesAbout(pods: readonly KubeObject[], policy: Policy): string[] {
  const named = new Map<string, string[]>();
  for (const { metadata, spec } of pods) {
    const faults = violationsOf(policy.level, spec, metadata.annotations, minorOf(policy)).map(({ title }) => title);
    if (faults.length === 0) continue;
    const names = named.get(faults.join(', '));
    if (names === undefined) named.set(faults.join(', '), [metadata.name!]);
    else names.push(metadata.name!);
  }
  const lines = Array.from(named, ([faults, names]) => {
    const [first = '', ...others] = names.sort();
    const more = others.length === 0 ? '' : ` (and ${others.length} other pod${others.length === 1 ? '' : 's'})`;
    return `${first}${more}: ${faults}`;
  });
  return lines.sort();
}
