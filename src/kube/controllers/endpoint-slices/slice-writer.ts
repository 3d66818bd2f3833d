import type { EndpointSlice, Endpoints, Service } from '../../api/api-types.js';
import { equalJson } from '../../api/json-value.js';
import type { ControllerContext, Source } from '../../kit/index.js';
import { controllerOf, controllerRef, ENDPOINT_SLICES, isNamespaceTerminating, on, orNull } from '../../kit/index.js';
import { TRIGGER_TIME } from '../endpoints/service-pods.js';
import { isTerminating } from '../pods.js';
import { Written } from '../written-objects.js';
import type { SliceGroup } from './slice-plan.js';
import { MANAGED_BY, planSlices, SERVICE_NAME } from './slice-plan.js';

export interface SliceOwner {
  readonly owner: Service | Endpoints;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
}

/** Writes the slices that one controller manages. */
export class SliceWriter {
  readonly #context: ControllerContext;
  readonly #manager: string;
  readonly #written: Written<EndpointSlice>;
  /** Queue the Services of changed slices. */
  readonly sources: readonly Source[];

  constructor(context: ControllerContext, manager: string) {
    const slices = context.informers.of(ENDPOINT_SLICES);
    this.#context = context;
    this.#manager = manager;
    this.#written = new Written(slices);
    const serviceOf = (slice: EndpointSlice): string[] => {
      const service = slice.metadata.labels?.[SERVICE_NAME];
      return service !== undefined && this.#isMine(slice) ? [`${slice.metadata.namespace}/${service}`] : [];
    };
    this.sources = [this.#written, on(slices, (slice, { old = slice }) => [...serviceOf(old), ...serviceOf(slice)])];
  }

  #isMine(slice: EndpointSlice): boolean {
    return slice.metadata.labels?.[MANAGED_BY] === this.#manager;
  }

  /** @param groups empty: all slices of the Service are deleted */
  async sync(namespace: string, service: string, groups: readonly SliceGroup[], by: SliceOwner | null): Promise<void> {
    const client = this.#context.client.resource(ENDPOINT_SLICES);
    const slices = this.#written.list(
      namespace,
      (slice) => this.#isMine(slice) && slice.metadata.labels?.[SERVICE_NAME] === service,
    );
    // The garbage collector is about to delete the slices of an earlier owner with this name.
    const isOwned = (slice: EndpointSlice): boolean => controllerOf(slice)?.uid === by?.owner.metadata.uid;
    const plan = planSlices(slices.filter(isOwned), groups);
    plan.remove.push(...slices.filter((slice) => !isOwned(slice)));
    if (by !== null) {
      const labels = { ...by.labels, [SERVICE_NAME]: service, [MANAGED_BY]: this.#manager };
      // A new slice of a terminating owner would race with the garbage collector.
      for (const { addressType, ports, endpoints } of isTerminating(by.owner) ? [] : plan.create) {
        const metadata = {
          generateName: `${service}-`,
          namespace,
          labels,
          annotations: { ...by.annotations },
          ownerReferences: [controllerRef(by.owner)],
        };
        const apiVersion = 'discovery.k8s.io/v1';
        const slice = { apiVersion, kind: 'EndpointSlice', metadata, addressType, endpoints, ports };
        try {
          this.#written.put(await client.create(namespace, slice));
        } catch (err) {
          if (isNamespaceTerminating(err)) return;
          throw err;
        }
      }
      const relabelled = plan.keep
        .filter((slice) => !equalJson(slice.metadata.labels, labels))
        .map((slice) => ({ slice, endpoints: slice.endpoints }));
      for (const { slice, endpoints } of [...plan.update, ...relabelled]) {
        const annotations = { ...slice.metadata.annotations, ...by.annotations };
        const changed = { ...slice, metadata: { ...slice.metadata, labels, annotations }, endpoints };
        this.#written.put(await client.update(namespace, changed));
      }
    }
    for (const slice of plan.remove) {
      await orNull(client.delete(namespace, slice.metadata.name ?? ''));
      this.#written.removed(slice);
    }
  }
}

/** Returns the annotation with the time of the change, or no annotation if it is unknown. */
export function since(time: string): Record<string, string> {
  return time === '' ? {} : { [TRIGGER_TIME]: time };
}
