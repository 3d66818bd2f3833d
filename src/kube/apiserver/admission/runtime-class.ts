/** Sets a pod's overhead, node selector and tolerations from its RuntimeClass. Source: Kubernetes runtime classes. */

import { getOwn } from '../../../base/util/objects/own.js';
import { forbidden } from '../../api/api-error.js';
import { copyJson, equalJson } from '../../api/json-value.js';
import type { KubeObject } from '../../api/object.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import { isPod } from './pod.js';

const GROUP = 'node.k8s.io';
const PLURAL = 'runtimeclasses';

const createdPod = (request: AdmissionRequest) =>
  isPod(request) && request.operation === 'CREATE' ? request.object : null;

const rejection = ({ name }: AdmissionRequest, why: string) =>
  forbidden({ group: '', plural: 'pods' }, name, `pod rejected: ${why}`);

export function runtimeClass(cached: ObjectReader) {
  async function classOf(request: AdmissionRequest): Promise<KubeObject | undefined> {
    const name: string | undefined = request.object?.spec?.runtimeClassName;
    if (!name) return undefined;
    const found = await cached.get(GROUP, PLURAL, '', name);
    if (found === null) throw rejection(request, `RuntimeClass "${name}" not found`);
    return found;
  }

  return {
    name: 'RuntimeClass',
    async admit(request) {
      const spec = createdPod(request)?.spec;
      const found = spec && (await classOf(request));
      if (!found) return;
      const overhead = found.overhead?.podFixed;
      if (overhead !== undefined) {
        if (Object.keys(spec.overhead ?? {}).length > 0 && !equalJson(spec.overhead, overhead)) {
          throw rejection(request, "Pod's Overhead doesn't match RuntimeClass's defined Overhead");
        }
        spec.overhead = copyJson(overhead);
      }
      const { nodeSelector = {}, tolerations = [] } = found.scheduling ?? {};
      for (const [key, value] of Object.entries(nodeSelector)) {
        const wanted = getOwn<string>(spec.nodeSelector, key);
        if (wanted !== undefined && wanted !== value) {
          throw rejection(
            request,
            `conflict: runtimeClass.scheduling.nodeSelector[${key}] = ${value}; pod.spec.nodeSelector[${key}] = ${wanted}`,
          );
        }
        spec.nodeSelector = { ...spec.nodeSelector, [key]: value };
      }
      const own: object[] = spec.tolerations ?? [];
      const more = tolerations.filter((toleration: object) => !own.some((other) => equalJson(other, toleration)));
      if (more.length > 0) spec.tolerations = [...own, ...copyJson(more)];
    },
    async validate(request) {
      if (createdPod(request)?.spec?.overhead === undefined) return;
      if ((await classOf(request))?.overhead?.podFixed !== undefined) return;
      throw rejection(request, 'Pod Overhead set without corresponding RuntimeClass defined Overhead');
    },
  } satisfies AdmissionPlugin;
}
