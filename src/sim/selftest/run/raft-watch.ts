import type { Member } from '../../../store/server/index.js';
import type { SimCluster } from '../../env/cluster.js';
import type { SimNode } from '../../env/node.js';
import type { FaultInjector } from '../faults/injector.js';
import { eventOfMessage, eventOfReady } from '../faults/raft-events.js';
import { DurableMessages } from '../invariants/durable-messages.js';

/**
 * Shows a machine's raft events to the aimed faults, and its messages to the check of I28. Drops the messages that an old copy must not
 * send or get.
 * @returns the function to call with each member that opens on the machine
 */
export function watchRaft(
  cluster: SimCluster,
  node: SimNode,
  injector: FaultInjector,
  report: (message: string) => void,
): (member: Member) => void {
  const messages = new DurableMessages(report);
  return ({ inside: { raft, hub, wal } }) => {
    // A snapshot can carry a skewed state to the majority. The undamaged member is then the one that sets its log aside.
    messages.started(raft, !node.rotten && !cluster.skewed);
    const save = wal.save.bind(wal);
    wal.save = (hardState, entries, options, cb) => {
      const synced = entries[0] && messages.writing(entries[0].index, raft.term);
      save(hardState, entries, options, (err) => {
        if (err === null) synced?.();
        cb(err);
      });
    };
    const send = hub.send.bind(hub);
    hub.send = (message) => {
      if (injector.drops(node, raft, message)) return;
      messages.sent(message);
      injector.happened(eventOfMessage(message), node);
      send(message);
    };
    const step = raft.step.bind(raft);
    raft.step = (message) => {
      if (!injector.drops(node, raft, message)) step(message);
    };
    const ready = raft.ready.bind(raft);
    raft.ready = () => {
      const next = ready();
      injector.happened(eventOfReady(next, raft.role), node);
      return next;
    };
  };
}
