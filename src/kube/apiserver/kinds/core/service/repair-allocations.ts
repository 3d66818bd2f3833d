/** Reconciles the records of addresses and node ports with the Services, after a crash between the two writes. */
import type { Service } from '../../../../api/api-types.js';
import { problemOf } from '../../../../api/unreadable.js';
import type { ObjectStore } from '../../../registry/object-store.js';
import type { Allocation, Allocator, Holder, ServiceAllocators } from './allocations.js';
import { sameHolder } from './allocations.js';
import type { ServiceRanges } from './service-allocation.js';
import { addressesOf, holderOf, nodePortsOf } from './service-allocation.js';

export interface RepairOptions {
  readonly allocators: ServiceAllocators;
  readonly ranges: ServiceRanges;
  readonly services: Pick<ObjectStore, 'list'>;
  /** ms since the epoch. Default Date.now. */
  readonly now?: () => number;
}

export interface RepairReport {
  /** Records released, since no such Service has the item. */
  readonly freed: readonly string[];
  /** Records added for items that a Service has. */
  readonly recorded: readonly string[];
  /** Items that a Service has although they are recorded for another. An administrator must resolve this. */
  readonly doubled: readonly string[];
  /** Errors of the records that could not be written. The next pass tries them again. */
  readonly failures: readonly string[];
}

/** Younger records may belong to a Service that is being created. */
const YOUNG_MS = 60_000;

/** Runs one pass. The server does so at its start and every three minutes; several servers may do so at once. */
export async function repairAllocations(options: RepairOptions): Promise<RepairReport> {
  const { allocators, ranges, now = Date.now } = options;
  const freed: string[] = [];
  const recorded: string[] = [];
  const doubled: string[] = [];
  const failures: string[] = [];
  const orNote = (write: Promise<boolean>) => write.catch((error) => void failures.push(String(error)));
  // Read the records first: a record created after this is never mistaken for a leak.
  const addresses = await allocators.addresses.list();
  const ports = await allocators.ports.list();
  const { items } = await options.services.list({ namespace: '', placeholders: true });
  const services = items.filter((service) => problemOf(service) === undefined) as Service[];
  const unreadable = items.filter(problemOf).map((placeholder) => holderOf(placeholder as Service));
  const spaces: [Allocator, Allocation[], (service: Service) => string[]][] = [
    [allocators.addresses, addresses, (service) => addressesOf(service, ranges.addresses)],
    [allocators.ports, ports, (service) => nodePortsOf(service).map(String)],
  ];
  for (const [allocator, records, itemsOf] of spaces) {
    const held = new Map(records.map((record) => [record.item, record]));
    const had = new Map<string, Holder[]>();
    for (const service of services) {
      for (const item of itemsOf(service)) had.set(item, [...(had.get(item) ?? []), holderOf(service)]);
    }
    for (const record of records) {
      // A Service that cannot be read may have any item.
      const mayBeHad = [...(had.get(record.item) ?? []), ...unreadable].some((one) => sameHolder(record.holder, one));
      if (!record.isOurs || mayBeHad || now() - Date.parse(record.since) < YOUNG_MS) continue;
      if (!(await orNote(allocator.remove(record)))) continue;
      held.delete(record.item);
      freed.push(record.item);
    }
    for (const [item, holders] of had) {
      const record = held.get(item);
      const [first] = holders;
      if (record === undefined && first !== undefined && (await orNote(allocator.claim(item, first))))
        recorded.push(item);
      if (holders.length > 1 || (record !== undefined && !holders.some((h) => sameHolder(record.holder, h)))) {
        doubled.push(item);
      }
    }
  }
  return { freed, recorded, doubled, failures };
}
