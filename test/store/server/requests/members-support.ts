import { expect } from 'vitest';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import type { ClusterOptions } from '../../../../src/sim/env/cluster.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { Completion, Member } from '../../../../src/store/server/index.js';

export const NO_DEADLINE = { deadline: 0 };

/** A simulated cluster that serves, and has been connected for long enough to change its members. */
export class Serving extends SimCluster {
  readonly lines: LogLine[];

  constructor(options: Partial<ClusterOptions> = {}) {
    const lines: LogLine[] = [];
    super({ seed: 1, logger: memoryLogger(lines), ...options });
    this.lines = lines;
    this.startAll();
    this.run(7000);
    expect(this.nodes.every((node) => node.ready)).toBe(true);
  }

  get lead(): SimNode {
    return this.leader() as SimNode;
  }

  get follower(): SimNode {
    return this.nodes.find((node) => node.ready && node !== this.lead) as SimNode;
  }

  /** Makes a call and waits for it. @returns 'ok' or the code of its error */
  call(node: SimNode, call: (member: Member, done: Completion<unknown>) => void): string {
    let outcome = 'no answer';
    const set = (text: string): void => void (outcome = text);
    node.enter((member) => call(member, { ok: () => set('ok'), fail: (err) => set(err.code) }));
    this.run(15_000, () => outcome !== 'no answer');
    return outcome;
  }

  addLearner(name: string, at = this.lead): string {
    const request = { peerUrls: [`http://${name}:2380`], isLearner: true };
    return this.call(at, (member, done) => member.memberAdd(request, NO_DEADLINE, done));
  }

  /** Starts a member that was added. */
  join(name: string): SimNode {
    const names = [...this.nodes.map((node) => node.name), name];
    const node = this.addNode(
      name,
      names.map((one) => ({ name: one, peerUrls: [`http://${one}:2380`] })),
    );
    node.start();
    return node;
  }

  warnings(node: SimNode, text: string): string[] {
    const own = this.lines.filter(({ level, fields }) => level === 'warn' && fields.member === node.name);
    return own.map(({ msg }) => msg).filter((msg) => msg.includes(text));
  }
}
