import protobuf from 'protobufjs';
import { describe, expect, test } from 'vitest';
import type { Json } from '../../support/clients/etcd-proto.js';
import { methodOf, methodsOf } from '../../support/clients/etcd-proto.js';
import type { Ending } from '../../support/clients/h2-stream.js';
import { KEEL_PROGRAM } from '../../support/programs/binaries.js';
import { needsSystem } from '../../support/vitest/systems.js';
import { needs } from '../../support/vitest/tiers.js';
import { compare, isOutcome } from '../../support/workloads/compare.js';
import { workloadOf } from '../../support/workloads/draw.js';
import { judge } from '../../support/workloads/judge.js';
import type { StepResult } from '../../support/workloads/stage.js';
import type { Watched } from '../../support/workloads/watch-client.js';
import type { Action, Workload } from '../../support/workloads/workload.js';

describe('the drawn workloads', () => {
  /** Adds each field of a type and of the types in it, and each value of their enums. */
  function addDeclared(type: protobuf.Type, names: Set<string>): void {
    for (const field of type.fieldsArray) {
      const name = `${type.name}.${field.name}`;
      if (names.has(name)) continue;
      names.add(name);
      const { resolvedType } = field.resolve();
      if (resolvedType instanceof protobuf.Type) addDeclared(resolvedType, names);
      else for (const value of Object.values(resolvedType?.values ?? {})) names.add(`${name} = ${value}`);
    }
  }

  function addUsed(type: protobuf.Type, message: Json, names: Set<string>): void {
    for (const [name, given] of Object.entries(message)) {
      const { resolvedType } = (type.fields[name] as protobuf.Field).resolve();
      for (const value of [given].flat()) {
        names.add(`${type.name}.${name}`);
        if (resolvedType instanceof protobuf.Type) addUsed(resolvedType, value as Json, names);
        else if (resolvedType !== null) names.add(`${type.name}.${name} = ${value}`);
      }
    }
  }

  test('use every method, field and enum value of the requests of KV, Watch and Lease', () => {
    const declared = new Set(['KV', 'Watch', 'Lease'].flatMap(methodsOf));
    for (const rpc of [...declared]) addDeclared(methodOf(rpc).request, declared);
    const used = new Set<string>();
    for (let seed = 1; seed <= 100; seed++) {
      for (const { rpc, request } of workloadOf(seed).steps.flat())
        addUsed(methodOf(rpc).request, request, used.add(rpc));
    }
    expect(declared).toContain('Compare.target = 4');
    expect([...used].sort()).toEqual([...declared].sort());
  });
});

describe('the verdict on a step', () => {
  const drawn = workloadOf(1);
  const list = { ...drawn.steps[0]?.[0], rpc: 'KV/Range', request: { key: 'k' } } as Action;
  const workload: Workload = { ...drawn, budgetMiB: 128, steps: [[list]] };
  const answered: Ending = { code: 0, text: '3 keys' };
  const refused: Ending = { code: 8, text: 'too large' };
  const watcher: Watched = { events: 3, checksum: 1, previousChecksum: 2, end: null, wasOvertaken: false };
  const usual: StepResult = { endings: [[answered]], watched: [watcher], cpuMs: 100, peakMiB: 90, failure: null };
  const filled: StepResult = { ...usual, endings: [], watched: [] };
  const crash = { kind: 'crash', text: 'panic' } as const;

  test.each<[string, Partial<StepResult>, Partial<StepResult>, string[]]>([
    ['finds nothing at twice the CPU time plus 200 ms', { cpuMs: 400 }, {}, []],
    ['finds a cost above that', { cpuMs: 410 }, {}, ['cost']],
    ['finds a call that only Keel refuses', { endings: [[refused]] }, {}, ['unserved']],
    ['excuses a refusal if the other exceeds the budget', { endings: [[refused]] }, { peakMiB: 129 }, ['excused']],
    ['finds nothing if only the other refuses', {}, { endings: [[refused]] }, []],
    ['never excuses another answer', { endings: [[{ code: 0, text: '2 keys' }]] }, { peakMiB: 129 }, ['wrong']],
    ['finds a member that exceeds its budget', { peakMiB: 129 }, {}, ['unserved']],
    ['finds a watcher that only Keel cancels', { watched: [{ ...watcher, end: 'cancelled' }] }, {}, ['unserved']],
    ['finds another previous value', { watched: [{ ...watcher, previousChecksum: 3 }] }, {}, ['wrong']],
    ['finds a crash of Keel', { failure: crash }, {}, ['wrong']],
    ['finds nothing if the other crashes', { endings: [[refused]] }, { failure: crash }, []],
  ])('%s', (_title, keel, other, kinds) => {
    const { findings } = judge(workload, [filled, { ...usual, ...keel }], [filled, { ...usual, ...other }]);
    expect(findings.map(({ kind }) => kind)).toEqual(kinds);
  });
});

describe('Keel serves what etcd serves', {
  ...needs('etcd-3.7'),
  ...needsSystem('linux'),
}, () => {
  const servers = { keel: { name: 'Keel', program: KEEL_PROGRAM }, other: { name: 'etcd-3.7' } };

  // Keel 0.4.0 loses an event in workload 24, and cancels watchers in 85 and 147. Workload 1013 has three members.
  test.each([24, 85, 147, 1013])('in the workload of seed %i', { timeout: 600_000 }, async (seed) => {
    const { findings } = await compare(workloadOf(seed), { ...servers, withCosts: false });
    expect(findings.filter(isOutcome), `npm run suite -- workloads --seed ${seed} --runs 1`).toEqual([]);
  });
});
