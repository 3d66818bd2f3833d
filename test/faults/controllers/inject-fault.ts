import type { Fault } from './scenarios/steps.js';
import { pluralOf } from './world/client.js';
import type { World } from './world/world.js';

/** The controllers that are not named after the kind which they act on. */
const CREATORS: Record<string, string> = {
  Deployment: 'replicaset',
  Widget: 'garbage-collector',
  PersistentVolume: 'persistentvolume-binder',
  PersistentVolumeClaim: 'persistentvolume-binder',
  PodDisruptionBudget: 'disruption',
};
const REVISIONS: Record<string, string> = {
  Deployment: 'replicasets',
  Widget: 'configmaps',
  Job: 'pods',
  CronJob: 'jobs',
};

/** @param kind the kind of the step's workload */
export function injectFault({ history, network }: World, fault: Fault | null, kind: string): void {
  if (fault === null) return;
  if (fault.does === 'replace') {
    network.replaceFaults.push({ ...fault });
  } else if ('skips' in fault) {
    network.writeFaults.push({ ...fault });
  } else if (fault.does === 'slow admission') {
    history.note(`fault: the admission of creates is slow for ${fault.forMs} ms`);
    network.slowDownAdmission(fault.forMs);
  } else if (fault.does === 'slow') {
    const name = fault.controller === 'creator' ? (CREATORS[kind] ?? kind.toLowerCase()) : fault.controller;
    const actor = name === 'scheduler' ? name : `${name}-controller`;
    history.note(`fault: the requests of ${actor} are slow for ${fault.forMs} ms`);
    network.slowDown(actor, fault.forMs);
  } else {
    const plurals: Record<string, string> = {
      workload: pluralOf(kind),
      revisions: REVISIONS[kind] ?? 'controllerrevisions',
    };
    const plural = plurals[fault.informer] ?? fault.informer;
    const losesEvents = fault.does === 'relist';
    history.note(
      `fault: the informer of ${plural} ${losesEvents ? 'misses all events' : 'lags'} for ${fault.forMs} ms`,
    );
    network.stall(plural, fault.forMs, { losesEvents });
  }
}
