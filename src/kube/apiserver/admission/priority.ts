/** Sets a pod's priority from its PriorityClass, or from the default class, of which only one may exist. */

import { forbidden } from '../../api/api-error.js';
import type { KubeObject } from '../../api/object.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import { isPod } from './pod.js';

const GROUP = 'scheduling.k8s.io';
const PLURAL = 'priorityclasses';
const PREEMPT = 'PreemptLowerPriority';
const COMPUTED = 'must not be provided in pod spec; priority admission controller computed';

export function priority(cached: ObjectReader, live: ObjectReader) {
  return {
    name: 'Priority',
    async admit(request) {
      const { object: pod, oldObject, operation } = request;
      if (!isPod(request) || pod === null) return;
      if (operation === 'UPDATE' && oldObject !== null) {
        // Older clients omit these fields. They cannot change, so keep them.
        for (const field of ['priority', 'preemptionPolicy']) {
          if (oldObject.spec?.[field] !== undefined) pod.spec[field] ??= oldObject.spec[field];
        }
      }
      if (operation === 'CREATE') await resolve(request, pod);
    },
    async validate(request) {
      const { kind, operation, object, oldObject } = request;
      if (kind.group !== GROUP || kind.plural !== PLURAL || object?.globalDefault !== true) return;
      if (operation !== 'CREATE' && (operation !== 'UPDATE' || oldObject?.globalDefault === true)) return;
      const other = await defaultOf(live);
      if (other === undefined || other.metadata.name === object.metadata.name) return;
      const why = `PriorityClass ${other.metadata.name} is already marked as default. Only one default can exist`;
      throw forbidden({ group: GROUP, plural: PLURAL }, request.name, why);
    },
  } satisfies AdmissionPlugin;

  async function resolve(request: AdmissionRequest, pod: KubeObject): Promise<void> {
    const refuse = (why: string) => forbidden({ group: '', plural: 'pods' }, request.name, why);
    const { spec } = pod;
    let found: KubeObject | undefined;
    if (spec.priorityClassName) {
      const name: string = spec.priorityClassName;
      found = (await cached.get(GROUP, PLURAL, '', name)) ?? undefined;
      if (found === undefined) throw refuse(`no PriorityClass with name ${name} was found`);
    } else {
      found = await defaultOf(cached);
      if (found !== undefined) spec.priorityClassName = found.metadata.name;
    }
    const value: number = found?.value ?? 0;
    const policy: string = found?.preemptionPolicy ?? PREEMPT;
    const why = (what: string, given: unknown, computed: unknown) =>
      `the ${what} (${given}) ${COMPUTED} ${computed} from the given PriorityClass name`;
    if (spec.priority !== undefined && spec.priority !== value) {
      throw refuse(why('integer value of priority', spec.priority, value));
    }
    if (spec.preemptionPolicy !== undefined && spec.preemptionPolicy !== policy) {
      throw refuse(why('string value of PreemptionPolicy', spec.preemptionPolicy, policy));
    }
    spec.priority = value;
    spec.preemptionPolicy = policy;
  }

  /** Returns the default class. If two servers created one each, the lower value counts. */
  async function defaultOf(objects: ObjectReader): Promise<KubeObject | undefined> {
    const classes = (await objects.list(GROUP, PLURAL, '')).filter((object) => object.globalDefault === true);
    return classes.sort((a, b) => (a.value ?? 0) - (b.value ?? 0))[0];
  }
}
