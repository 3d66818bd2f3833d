/** Copies manually created Endpoints into EndpointSlices. Source: Kubernetes EndpointSlice mirroring. */
import type { StartController } from '../../kit/index.js';
import { ENDPOINTS, lookUp, on, runController, SERVICES, splitKey } from '../../kit/index.js';
import { LEADER, TRIGGER_TIME } from '../endpoints/service-pods.js';
import { mirrorGroups } from './service-groups.js';
import { SliceWriter } from './slice-writer.js';

const MANAGER = 'endpointslicemirroring-controller.k8s.io';
const SKIP = 'endpointslice.kubernetes.io/skip-mirror';
const LAST_APPLIED = 'kubectl.kubernetes.io/last-applied-configuration';
const WORKERS = 2;

export const startEndpointSliceMirroring: StartController = (context) => {
  const services = context.informers.of(SERVICES);
  const endpoints = context.informers.of(ENDPOINTS);
  const writer = new SliceWriter(context, MANAGER);
  return runController(context, {
    name: 'endpointslice-mirroring-controller',
    sources: [on(services), on(endpoints), ...writer.sources],
    workers: WORKERS,
    async sync(key) {
      const { namespace, name } = splitKey(key);
      const source = lookUp(endpoints, key);
      const service = lookUp(services, key);
      const { labels = {}, annotations = {} } = source?.metadata ?? {};
      const isHandMade =
        source !== undefined &&
        service !== undefined &&
        Object.keys(service.spec.selector ?? {}).length === 0 &&
        labels[SKIP] !== 'true' &&
        annotations[LEADER] === undefined;
      if (!isHandMade) return writer.sync(namespace, name, [], null);
      const { [LAST_APPLIED]: _, [TRIGGER_TIME]: __, ...copied } = annotations;
      await writer.sync(namespace, name, mirrorGroups(source), { owner: source, labels, annotations: copied });
    },
  });
};
