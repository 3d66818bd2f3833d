import { describe, expect, test } from 'vitest';
import { encodePutRequest, entryWire, makePutRequest } from '../../../../src/base/wire/index.js';
import { SimCluster } from '../../../../src/sim/env/cluster.js';
import type { SimNode } from '../../../../src/sim/env/node.js';
import type { LoggedEntry, LogView } from '../../../../src/sim/selftest/invariants/log-watch.js';
import { LogWatch } from '../../../../src/sim/selftest/invariants/log-watch.js';
import { Oracle } from '../../../../src/sim/selftest/invariants/oracle.js';

/** A log whose entries are written one letter each, its term before it: `1a 1b 2c`. */
class Log implements LogView {
  readonly entries: LoggedEntry[];
  readonly firstIndex = 1;

  constructor(text: string) {
    this.entries = text
      .split(' ')
      .filter((part) => part !== '')
      .map((part, i) => ({
        index: i + 1,
        term: Number(part.slice(0, -1)),
        type: 0,
        data: Buffer.from(part.slice(-1)),
      }));
  }

  get lastIndex(): number {
    return this.entries.length;
  }

  term(index: number): number {
    return index === 0 ? 0 : (this.entries[index - 1]?.term ?? -1);
  }
}

function watched(): { watch: LogWatch; found: string[]; append(name: string, text: string, from?: number): Log } {
  const found: string[] = [];
  const watch = new LogWatch((rule) => found.push(rule));
  const append = (name: string, text: string, from = 1): Log => {
    const log = new Log(text);
    watch.appended(name, log, log.entries.slice(from - 1));
    return log;
  };
  return { watch, found, append };
}

describe('the check of log matching (I2)', () => {
  test('accepts equal logs, and one that replaced its end', () => {
    const { found, append } = watched();
    append('m1', '1a 1b 2c');
    append('m2', '1a 1b 1x');
    append('m2', '1a 1b 2c', 3);
    append('m3', '1a');
    expect(found).toEqual([]);
  });

  test.each([
    ['another command of one term at one index', '1a 1x'],
    ['another term before it', '1a 0b 2c'],
    ['a term that falls', '1a 1b 2c 1d'],
  ])('%s is found', (_what, other) => {
    const { found, append } = watched();
    append('m1', '1a 1b 2c');
    append('m2', other);
    expect(found).toContain('I2 log matching');
  });

  test('compares a log with the others when its member opens it', () => {
    const { watch, found, append } = watched();
    append('m1', '1a 1b 2c');
    watch.opened('m2', new Log('1a 0b 2c'));
    expect(found).toContain('I2 log matching');
  });
});

describe('the check of leader completeness (I3)', () => {
  test('finds a later leader without a committed entry', () => {
    const { watch, found } = watched();
    watch.committed(1, 1, 1);
    watch.committed(2, 1, 1);
    watch.leads('m2', 2, new Log('1a 1b 1c'));
    expect(found).toEqual([]);
    watch.leads('m3', 3, new Log('1a'));
    expect(found).toEqual(['I3 leader completeness']);
  });

  test('finds a later leader with another entry in its place', () => {
    const { watch, found } = watched();
    watch.committed(1, 1, 2);
    watch.leads('m2', 3, new Log('2x'));
    expect(found).toEqual(['I3 leader completeness']);
  });

  test('finds an entry that an old leader commits though a new one lacks it', () => {
    const { watch, found } = watched();
    watch.leads('m2', 3, new Log('1a'));
    watch.committed(1, 1, 1);
    expect(found).toEqual([]);
    watch.committed(2, 1, 1);
    expect(found).toEqual(['I3 leader completeness']);
  });

  test('ignores entries that are committed in the own term of a leader or later', () => {
    const { watch, found } = watched();
    watch.committed(5, 4, 4);
    watch.leads('m2', 4, new Log('1a'));
    watch.leads('m3', 2, new Log('1a'));
    expect(found).toEqual([]);
  });
});

describe('the checks of logs in a running cluster', () => {
  function cluster(): { cluster: SimCluster; oracle: Oracle } {
    const cluster = new SimCluster({ seed: 3 });
    const oracle = new Oracle();
    for (const node of cluster.nodes) {
      node.watcher = { opened: (_node, member) => oracle.attach(node, member), ended: () => {} };
      node.onFailure = () => {};
    }
    cluster.startAll();
    cluster.run(20_000, () => cluster.nodes.every((node) => node.ready));
    return { cluster, oracle };
  }

  function put(node: SimNode, key: string): void {
    const req = { ...makePutRequest(), key, value: Buffer.from(key) };
    node.enter((member) => member.put(req, encodePutRequest(req), { deadline: 0 }, { ok: () => {}, fail: () => {} }));
  }

  test('find a byte that changes on its way to a follower before it is applied', () => {
    const { cluster: c, oracle } = cluster();
    const leader = c.leader() as SimNode;
    const follower = c.nodes.find((node) => node !== leader) as SimNode;
    const { handlers } = follower.member!.inside.hub;
    const onMessages = handlers.onMessages.bind(handlers);
    handlers.onMessages = (from, messages) => {
      for (const { entries } of messages) {
        const [entry] = entries;
        if (entry === undefined || entry.dataBytes === 0) continue;
        // The bytes are the leader's too.
        entry.wire = Buffer.from(entryWire(entry));
        entry.wire[entry.wire.length - 1]! ^= 1;
      }
      onMessages(from, messages);
    };
    expect(oracle.violations).toEqual([]);
    put(leader, 'k');
    c.run(500, () => oracle.violations.length > 0);
    expect(oracle.violations[0]?.rule).toBe('I2 log matching');
  });
});
