import fc from 'fast-check';
import type { Step } from '../../store/mvcc/support/model.js';
import { anyBounds, anyStep, Model } from '../../store/mvcc/support/model.js';
import { compareAtBorders, resolveRevisionOffset, resolveTxn } from '../../store/mvcc/support/requests.js';
import { SimBackendWorld } from '../../store/mvcc/support/sim-backend.js';
import type { SnapshotStep } from '../../store/mvcc/support/snapshot-model.js';
import { anySnapshotStep, SnapshotModel } from '../../store/mvcc/support/snapshot-model.js';
import type { Twin } from '../../store/mvcc/support/twin.js';
import { describeRequest } from './describe-request.js';
import type { Layer } from './layer.js';
import { sample, stepsLayer } from './steps-layer.js';

const VERDICT = 'the state machine (src/store/mvcc and src/store/lease) differs from its model';
const LENGTH = { minLength: 30, maxLength: 100, size: 'max' } as const;
/** Small bounds bypass the caches, so half of the runs have the defaults. */
const anyOptions = fc.oneof(anyBounds, fc.constant({}));
const anyHistory = fc.tuple(anyOptions, fc.array(anyStep, LENGTH), fc.constantFrom(false, false, false, true));
const anySnapshotHistory = fc.tuple(anyOptions, fc.array(anySnapshotStep, LENGTH));

const oneStore = stepsLayer<Step>(VERDICT, (seed) => {
  const [bounds, drawn, isOnDisk] = sample(anyHistory, seed);
  return {
    setting: `one store ${isOnDisk ? 'on the real backend (src/store/storage/backend)' : 'in memory'}`,
    steps: drawn,
    play(steps, note) {
      const model = new Model(bounds, isOnDisk ? new SimBackendWorld(seed) : undefined);
      for (const step of steps) {
        note?.(`at revision ${model.twin.rev}: ${describe(step, model.twin.rev, model.twin)}`);
        model.step(step);
      }
      model.settle();
      model.close();
    },
  };
});

const follower = stepsLayer<SnapshotStep>(VERDICT, (seed) => {
  const [bounds, drawn] = sample(anySnapshotHistory, seed);
  return {
    setting: "a follower's store",
    steps: drawn,
    play(steps, note) {
      const model = new SnapshotModel(bounds);
      for (const step of steps) {
        note?.(`at revision ${model.revisionFor(step)}: ${describe(step, model.revisionFor(step))}`);
        model.step(step);
      }
      model.settle();
    },
  };
});

export const state: Layer = (seed, context) => (seed % 5 === 0 ? follower : oneStore)(seed, context);

const PHRASES = {
  hash: 'HashKV',
  cancel: 'a client cancels a watch',
  progress: 'a client requests progress',
  full: 'a client stops reading its watch stream',
  resume: 'a client reads its watch stream again',
  reconnect: 'a client closes its watch stream',
  run: 'background work runs',
  minute: 'a minute passes',
  flush: 'the store is flushed',
  restart: 'the store is flushed and restarted',
  crash: 'the store loses power and restarts',
  pause: 'the follower stops getting entries',
  replay: 'the follower applies the entries that it has missed',
  install: 'the follower installs a snapshot',
};

function describe(step: Step | SnapshotStep, revision: number, twin?: Twin): string {
  switch (step.do) {
    case 'put':
    case 'delete':
      return `${step.do} ${describeRequest(step.req)}`;
    case 'txn':
      return `txn ${describeRequest(compareAtBorders(resolveTxn(step.req, revision, twin?.compactRev), twin?.now ?? new Map()))}`;
    case 'range':
      return `range ${describeRequest({ ...step.req, revision: resolveRevisionOffset(step.req.revision, revision, twin?.compactRev) })}`;
    case 'watch':
      return `watch ${describeRequest({ ...step.req, startRevision: resolveRevisionOffset(step.req.startRevision, revision, twin?.compactRev) })}`;
    case 'compact':
      return `compact at revision ${revision - step.back}`;
    case 'grant':
    case 'revoke':
      return `${step.do} lease ${step.id}`;
    default:
      return PHRASES[step.do];
  }
}
