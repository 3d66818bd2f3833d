/** Annotations of pods and templates that have rules, most of them the predecessors of fields. */

import { getOwn } from '../../../../../base/util/objects/own.js';
import type { AppArmorProfile, Pod, PodTemplateSpec, Toleration } from '../../../../api/api-types.js';
import { equalJson } from '../../../../api/json-value.js';
import { conform } from '../../../../api/schema/conform.js';
import { schemaOf } from '../../../../api/types/index.js';
import type { Field } from '../../field.js';
import { checkLocalPath } from '../../local-path.js';
import { containerFields, containersOf } from './containers.js';
import { validateTolerations } from './scheduling-validation.js';
import { APP_ARMOR_BYTES_MAX } from './security-validation.js';

export const MIRROR = 'kubernetes.io/config.mirror';
const TOLERATIONS = 'scheduler.alpha.kubernetes.io/tolerations';
const DELETION_COST = 'controller.kubernetes.io/pod-deletion-cost';
const POD_SECCOMP = 'seccomp.security.alpha.kubernetes.io/pod';
const SECCOMP = 'container.seccomp.security.alpha.kubernetes.io/';
const APP_ARMOR = 'container.apparmor.security.beta.kubernetes.io/';
const LOCALHOST = 'localhost/';
const USE_APP_ARMOR = 'deprecated since v1.30; use the "appArmorProfile" field instead';
const WITHOUT_EFFECT = {
  'scheduler.alpha.kubernetes.io/critical-pod': 'non-functional in v1.16+; use the "priorityClassName" field instead',
  'security.alpha.kubernetes.io/sysctls': 'non-functional in v1.11+; use the "sysctls" field instead',
  'security.alpha.kubernetes.io/unsafe-sysctls': 'non-functional in v1.11+; use the "sysctls" field instead',
};

type Annotations = Field<Record<string, string> | undefined>;
type Profile = AppArmorProfile;

/** Reads an annotation of seccomp or AppArmor as the field that replaces it. */
function profileOf(text: string | undefined, isSeccomp = false): Profile | undefined {
  if (text === 'unconfined') return { type: 'Unconfined' };
  if (text === 'runtime/default' || (isSeccomp && text === 'docker/default')) return { type: 'RuntimeDefault' };
  return text?.startsWith(LOCALHOST)
    ? { type: 'Localhost', localhostProfile: text.slice(LOCALHOST.length) }
    : undefined;
}

export function validatePodAnnotations(annotations: Annotations, { spec }: PodTemplateSpec): void {
  let names: ReadonlySet<string> | undefined;
  for (const [name, annotation] of annotations.entries()) {
    const text = annotation.value;
    if (name === MIRROR && !spec.nodeName) annotation.invalid('must set spec.nodeName if mirror pod annotation is set');
    else if (name === TOLERATIONS && text !== '') validateOldTolerations(annotations, text);
    else if (name === DELETION_COST && !(/^(0|-\d+|[1-9]\d*)$/.test(text) && (Number(text) | 0) === Number(text))) {
      annotation.invalid('must be a 32bit integer');
    } else if (name === POD_SECCOMP || name.startsWith(SECCOMP)) {
      const profile = profileOf(text, true);
      if (profile) annotations.below(name, profile.localhostProfile).optional(checkLocalPath);
      else annotations.below(name, text).invalid('must be a valid seccomp profile');
    } else if (name.startsWith(APP_ARMOR)) {
      const container = name.slice(APP_ARMOR.length);
      names ??= new Set(containersOf(spec).map((each) => each.name));
      if (!names.has(container)) annotation.invalid('container not found', container);
      if (text !== '' && !profileOf(text)) annotation.invalid(`invalid AppArmor profile name: ${JSON.stringify(text)}`);
    }
  }
}

function validateOldTolerations(annotations: Annotations, text: string): void {
  let tolerations: Toleration[];
  try {
    const list = { type: 'array', ref: '', items: schemaOf('core.v1/Toleration') } as const;
    tolerations = conform(list, JSON.parse(text) ?? []).value as Toleration[];
  } catch (error) {
    return annotations.invalid((error as Error).message, TOLERATIONS);
  }
  validateTolerations(annotations.below(TOLERATIONS, tolerations));
}

/** The kubelet has read these when it started the pod. */
export function validateAnnotationsUpdate(annotations: Annotations, old: Readonly<Record<string, string>> = {}): void {
  for (const name of Object.keys({ ...old, ...annotations.value })) {
    const what = name === MIRROR ? 'mirror pod annotation' : name.startsWith(APP_ARMOR) ? 'AppArmor annotations' : '';
    const annotation = annotations.entry(name);
    if (what === '' || annotation.value === old[name]) continue;
    annotation.forbidden(`may not ${old[name] === undefined ? 'add' : 'remove or update'} ${what}`);
  }
}

/** Refuses a profile whose field and annotation differ. */
export function validateProfilesMatch(template: Field<PodTemplateSpec>): void {
  const { annotations } = template.value.metadata;
  if (!annotations) return;
  const match = (field: Field<Profile | undefined>, name: string, what: 'seccomp' | 'apparmor') => {
    const { type = '', localhostProfile } = field.value ?? {};
    const text = getOwn(annotations, name);
    if (text === undefined || !['Localhost', 'RuntimeDefault', 'Unconfined'].includes(type)) return;
    const said = profileOf(text, what === 'seccomp');
    if (said?.type !== type) field.at('type').forbidden(`${what} type in annotation and field must match`);
    else if (type === 'Localhost' && said.localhostProfile !== localhostProfile) {
      field.at('localhostProfile').forbidden(`${what} profile in annotation and field must match`);
    }
  };
  const spec = template.at('spec');
  match(spec.at('securityContext').at('seccompProfile'), POD_SECCOMP, 'seccomp');
  for (const container of containerFields(spec)) {
    const context = container.at('securityContext');
    match(context.at('seccompProfile'), SECCOMP + container.value.name, 'seccomp');
    if (spec.value.os?.name === 'windows') continue;
    const profile = context.value?.appArmorProfile ?? spec.value.securityContext?.appArmorProfile;
    match(context.at('appArmorProfile').with(profile), APP_ARMOR + container.value.name, 'apparmor');
  }
}

/** Copies the AppArmor annotations of a new pod into the fields of its containers. */
export function adoptAppArmorAnnotations({ metadata, spec }: Pod, warn?: (text: string) => void): void {
  if (!metadata.annotations || spec.os?.name === 'windows') return;
  for (const container of containersOf(spec)) {
    const text = metadata.annotations[APP_ARMOR + container.name];
    if (text === undefined || container.securityContext?.appArmorProfile) continue;
    const profile = profileOf(text);
    if (profile && equalJson(profile, spec.securityContext?.appArmorProfile)) continue;
    warn?.(`metadata.annotations[${APP_ARMOR}${container.name}]: ${USE_APP_ARMOR}`);
    const name = profile?.localhostProfile;
    const isBad =
      name !== undefined && (!name || name !== name.trim() || Buffer.byteLength(name) > APP_ARMOR_BYTES_MAX);
    if (profile && !isBad) (container.securityContext ??= {}).appArmorProfile = profile;
  }
}

/** @param isPod a pod has been warned of AppArmor when it was prepared */
export function warnOfAnnotations(template: Field<PodTemplateSpec>, isPod: boolean): void {
  const annotations = template.at('metadata').at('annotations');
  if (!annotations.value) return;
  const warn = (name: string, text: string) => {
    if (annotations.value![name] !== undefined) annotations.entry(name).warn(text);
  };
  const { spec } = template.value;
  const useSeccomp = 'non-functional in v1.27+; use the "seccompProfile" field instead';
  for (const [name, text] of Object.entries(WITHOUT_EFFECT)) warn(name, text);
  if (!spec.securityContext?.seccompProfile) warn(POD_SECCOMP, useSeccomp);
  const ofPod = spec.securityContext?.appArmorProfile;
  for (const { name, securityContext } of containersOf(spec)) {
    if (!securityContext?.seccompProfile) warn(SECCOMP + name, useSeccomp);
    const repeatsPod = ofPod && equalJson(ofPod, profileOf(annotations.value[APP_ARMOR + name]));
    if (!isPod && !securityContext?.appArmorProfile && !repeatsPod) warn(APP_ARMOR + name, USE_APP_ARMOR);
  }
}
