/** Sets a pod's overhead, node selector and tolerations from its RuntimeClass. Source: Kubernetes runtime classes. */

import { getOwn } from '../../../base/util/objects/own.js';
import { forbidden } from '../../api/api-error.js';
import { copyJson, equalJson } from '../../api/json-value.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin } from '../rest/admission.js';
import { isPod } from './pod.js';

const GROUP = 'node.k8s.io';
const PLURAL = 'runtimeclasses';

export function runtimeClass(cached: ObjectReader) {
  return {
    name: 'RuntimeClass',
    async admit(request) {
      const { object: pod, operation } = request;
      const name: string = pod?.spec?.runtimeClassName ?? '';
      if (!isPod(request) || pod === null || operation !== 'CREATE') return;
      const refuse = (why: string) => forbidden({ group: '', plural: 'pods' }, request.name, `pod rejected: ${why}`);
      const { spec } = pod;
      if (name === '') {
        if (spec.overhead === undefined) return;
        throw refuse('Pod Overhead set without corresponding RuntimeClass defined Overhead');
      }
      const found = await cached.get(GROUP, PLURAL, '', name);
      if (found === null) throw refuse(`RuntimeClass "${name}" not found`);
      const overhead = found.overhead?.podFixed;
      const isOpen = spec.overhead === undefined || (overhead !== undefined && equalJson(spec.overhead, {}));
      if (!isOpen && !equalJson(spec.overhead, overhead)) {
        throw refuse("Pod's Overhead doesn't match RuntimeClass's defined Overhead");
      }
      if (overhead !== undefined) spec.overhead = copyJson(overhead);
      const { nodeSelector = {}, tolerations = [] } = found.scheduling ?? {};
      for (const [key, value] of Object.entries(nodeSelector)) {
        const wanted = getOwn<string>(spec.nodeSelector, key);
        if (wanted !== undefined && wanted !== value) {
          throw refuse(
            `conflict: runtimeClass.scheduling.nodeSelector[${key}] = ${value}; pod.spec.nodeSelector[${key}] = ${wanted}`,
          );
        }
        spec.nodeSelector = { ...spec.nodeSelector, [key]: value };
      }
      const own: object[] = spec.tolerations ?? [];
      const more = tolerations.filter((toleration: object) => !own.some((other) => equalJson(other, toleration)));
      if (more.length > 0) spec.tolerations = [...own, ...copyJson(more)];
    },
  } satisfies AdmissionPlugin;
}
