/** Repairs the records of Services' addresses and node ports, at the start and every few minutes. */
import type { Logger } from '../../base/util/interfaces/log.js';
import type { RepairOptions } from '../apiserver/kinds/index.js';
import { repairAllocations } from '../apiserver/kinds/index.js';

const INTERVAL_MS = 180_000;

/** @returns a function that ends the repairs, after the running pass */
export function startAllocationRepairs(options: RepairOptions, log: Logger): () => Promise<void> {
  let running: Promise<void> = Promise.resolve();
  const pass = async (): Promise<void> => {
    try {
      const { freed, recorded, doubled, failures } = await repairAllocations(options);
      if (freed.length + recorded.length > 0) log.info('records of service addresses repaired', { freed, recorded });
      if (doubled.length > 0) log.warn('addresses or ports that two services have', { doubled });
      if (failures.length > 0) log.warn('records of service addresses could not be repaired yet', { failures });
    } catch (error) {
      log.warn('service addresses could not be looked over; tried again later', { error: String(error) });
    }
  };
  running = pass();
  const timer = setInterval(() => {
    running = running.then(pass);
  }, INTERVAL_MS);
  timer.unref();
  return async () => {
    clearInterval(timer);
    await running;
  };
}
