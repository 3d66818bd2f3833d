import type { EndpointSlice, Endpoints, Service } from '../../api/api-types.js';
import { equalJson } from '../../api/json-value.js';
import type { ControllerContext, Source } from '../../kit/index.js';
import { controllerOf, controllerRef, ENDPOINT_SLICES, isNamespaceTerminating, on } from '../../kit/index.js';
import { TRIGGER_TIME } from '../endpoints/service-pods.js';
import { Failures, tryAll } from '../failures.js';
import { isTerminating } from '../pods.js';
import { deleteSeen } from '../seen-objects.js';
import { Written } from '../written-objects.js';
import type { SliceGroup, SlicePlan } from './slice-plan.js';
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
    const failures = new Failures();
    /** Addresses that could not be written to their new slice. Their old slice has to stay. */
    const unplaced = new Set<string>();
    await tryAll(by === null ? [] : this.#drafts(namespace, service, plan, by), async (slice) => {
      try {
        const isNew = slice.metadata.name === undefined;
        this.#written.put(await (isNew ? client.create(namespace, slice) : client.update(namespace, slice)));
      } catch (err) {
        if (!isNamespaceTerminating(err)) failures.add(err);
        for (const address of addressesOf(slice)) unplaced.add(address);
      }
    });
    const remove = async (slice: EndpointSlice): Promise<void> => {
      if (addressesOf(slice).some((address) => unplaced.has(address))) return;
      await deleteSeen(client, slice);
      this.#written.removed(slice);
    };
    await failures.keep(tryAll(plan.remove, remove));
    if (failures.first !== undefined) throw failures.first;
  }

  /** Returns the slices to create, which have no name yet, and those to update. */
  #drafts(namespace: string, service: string, plan: SlicePlan, by: SliceOwner): EndpointSlice[] {
    const labels = { ...by.labels, [SERVICE_NAME]: service, [MANAGED_BY]: this.#manager };
    // A new slice of a terminating owner would race with the garbage collector.
    const created = (isTerminating(by.owner) ? [] : plan.create).map(({ addressType, ports, endpoints }) => {
      const metadata = {
        generateName: `${service}-`,
        namespace,
        labels,
        annotations: { ...by.annotations },
        ownerReferences: [controllerRef(by.owner)],
      };
      return {
        apiVersion: 'discovery.k8s.io/v1',
        kind: 'EndpointSlice',
        metadata,
        addressType,
        endpoints,
        ports: [...ports],
      };
    });
    const relabelled = plan.keep
      .filter((slice) => !equalJson(slice.metadata.labels, labels))
      .map((slice) => ({ slice, endpoints: slice.endpoints }));
    const updated = [...plan.update, ...relabelled].map(({ slice, endpoints }) => {
      const annotations = { ...slice.metadata.annotations, ...by.annotations };
      return { ...slice, metadata: { ...slice.metadata, labels, annotations }, endpoints };
    });
    return [...created, ...updated];
  }
}

function addressesOf({ endpoints }: EndpointSlice): string[] {
  return (endpoints ?? []).flatMap(({ addresses }) => addresses);
}

/** Returns the annotation with the time of the change, or no annotation if it is unknown. */
export function since(time: string): Record<string, string> {
  return time === '' ? {} : { [TRIGGER_TIME]: time };
}
