/** What each kind of fault does. */
import type { KeelClient } from '../../client/index.js';
import type { ClientStage } from '../stage/client-stage.js';
import type { FaultKind } from './api.js';
import type { SimProcess } from './sim-process.js';

export interface Strike {
  readonly stage: ClientStage;
  readonly victim: SimProcess;
  /** The index of the member that the victim is talking to. */
  readonly member: number;
  readonly forMs: number;
  /** A client that no fault aims at. */
  readonly operator: KeelClient;
  /** Says that the fault has really struck, and what it does. */
  struck(text: string, forMs?: number): void;
}

/** Each function resolves when its fault is over. */
export const EFFECTS: Readonly<Record<FaultKind, (strike: Strike) => Promise<void>>> = {
  async pause({ stage, victim, forMs, struck }) {
    if (!victim.life.alive) return;
    struck(`${victim.name} is paused`, forMs);
    await stage.pause(victim.host, forMs);
  },

  async crash({ stage, victim, forMs, struck }) {
    const { supervisor, life, name } = victim;
    if (!life.alive) return;
    struck(`${name} crashes, and is down`, forMs);
    victim.kill();
    await stage.lasting(forMs);
    supervisor!.restart();
  },

  async cut({ stage, victim: { life, host, name }, forMs, struck }) {
    if (!life.alive) return;
    struck(`${name} is cut off`, forMs);
    await stage.isolate(host, () => stage.silence(forMs, () => stage.reset(host)));
  },

  async disconnect({ stage, victim: { host, name }, struck }) {
    if (stage.cluster.net.connections(host) === 0) return;
    struck(`the connections of ${name} are reset`);
    stage.reset(host);
  },

  async 'member-crash'({ stage, member, forMs, struck }) {
    const { up, name } = stage.cluster.nodes[member]!;
    if (!up) return;
    struck(`the member ${name} is down`, forMs);
    await stage.takeDown([member], forMs);
  },

  async 'leader-cut'({ stage, forMs, struck }) {
    const leader = stage.cluster.leader();
    if (leader === null) return;
    struck(`the leader ${leader.name} is cut off from the other members`, forMs);
    await stage.isolate(leader.name, () => stage.lasting(forMs));
  },

  async 'quorum-loss'({ stage, member, forMs, struck }) {
    struck(`all members but ${stage.cluster.nodes[member]!.name} are down`, forMs);
    await stage.takeDown([(member + 1) % 3, (member + 2) % 3], forMs);
  },

  async compact({ stage, operator, struck }) {
    if (await stage.compactThrough(operator)) struck('the history is compacted');
  },
};
