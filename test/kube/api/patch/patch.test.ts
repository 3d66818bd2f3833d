import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { ApiError } from '../../../../src/kube/api/api-error.js';
import { copyJson } from '../../../../src/kube/api/json-value.js';
import { applyJsonPatch, JSON_PATCH_OPERATIONS_MAX } from '../../../../src/kube/api/patch/json-patch.js';
import { applyMergePatch } from '../../../../src/kube/api/patch/merge-patch.js';
import { applyStrategicPatch } from '../../../../src/kube/api/patch/strategic-patch.js';
import { schemaOf } from '../../../../src/kube/api/types/index.js';
import { check } from '../../../support/vitest/fc.js';
import { needs } from '../../../support/vitest/tiers.js';
import { patchLocally } from './kubectl-local.js';
import type { PatchCase } from './patch-cases.js';
import { PATCH_CASES } from './patch-cases.js';

function ours({ type, object, patch }: PatchCase): { object: unknown } | { error: string } {
  const before = JSON.stringify([object, patch]);
  try {
    const schema = schemaOf(object.kind === 'Deployment' ? 'apps.v1/Deployment' : 'core.v1/Pod');
    if (type === 'json') return { object: applyJsonPatch(object, patch) };
    if (type === 'merge') return { object: applyMergePatch(object, patch) };
    return { object: applyStrategicPatch(schema, object, patch) };
  } catch (error) {
    if (!(error instanceof ApiError)) throw error;
    return { error: error.message };
  } finally {
    expect(JSON.stringify([object, patch]), 'arguments are left alone').toBe(before);
  }
}

describe('patches', () => {
  for (const example of PATCH_CASES) {
    it(`${example.type}: ${example.name}`, () => {
      const result = ours(example);
      if (example.error === undefined) {
        expect(result).not.toHaveProperty('error');
        if (example.result !== undefined) expect(result).toEqual({ object: example.result });
      } else {
        expect(result).toHaveProperty('error');
        expect((result as { error: string }).error.startsWith(example.error)).toBe(true);
      }
    });
  }

  describe('patches match the real kubectl', needs('kubectl'), () => {
    for (const example of PATCH_CASES) {
      if (example.differs === true) continue;
      it(`${example.type}: ${example.name}`, () => {
        const theirs = patchLocally(example.object, example.type, example.patch);
        const mine = ours(example);
        if ('error' in theirs) {
          expect(mine).toHaveProperty('error');
          if (example.type === 'strategic') expect((mine as { error: string }).error.trim()).toBe(theirs.error.trim());
        } else expect(mine).toEqual(theirs);
      });
    }
  });
});

/** CPU time in ms: a busy machine does not change it much. */
function costOf(work: () => unknown): number {
  const before = process.cpuUsage();
  work();
  const { user, system } = process.cpuUsage(before);
  return (user + system) / 1000;
}

describe('JSON patch', () => {
  it('refuses copies that grow the object exponentially', () => {
    const patch = Array.from({ length: 40 }, (_, i) => ({ op: 'copy', from: '/metadata', path: `/metadata/x${i}` }));
    const object = { metadata: { name: 'a', annotations: { text: 'x'.repeat(1000) } } };
    expect(costOf(() => expect(() => applyJsonPatch(object, patch)).toThrow('the server rejected'))).toBeLessThan(1000);
    expect(applyJsonPatch(object, patch.slice(0, 8))).toHaveProperty('metadata.x7.x6');
  });

  it('refuses to shift a long list too often', () => {
    const list = new Array(500_000).fill(0);
    const insert = new Array(JSON_PATCH_OPERATIONS_MAX).fill({ op: 'add', path: '/list/0', value: 1 });
    expect(costOf(() => expect(() => applyJsonPatch({ list }, insert)).toThrow('the server rejected'))).toBeLessThan(
      2000,
    );
    expect((applyJsonPatch({ list: [1] }, insert).list as unknown[]).length).toBe(JSON_PATCH_OPERATIONS_MAX + 1);
  });

  it("returns kube-apiserver's error messages", () => {
    const refusal = (patch: any): ApiError => {
      try {
        applyJsonPatch({ a: 1 }, patch);
      } catch (error) {
        return error as ApiError;
      }
      throw new Error('not refused');
    };
    const failed = refusal([{ op: 'test', path: '/a', value: 2 }]);
    expect(failed.toStatus()).toEqual({
      kind: 'Status',
      apiVersion: 'v1',
      metadata: {},
      status: 'Failure',
      message: 'the server rejected our request due to an error in our request',
      reason: 'Invalid',
      details: {},
      code: 422,
    });
    expect(refusal({ op: 'test' }).code).toBe(400);
    expect(refusal([1]).code).toBe(400);
    const many = new Array(JSON_PATCH_OPERATIONS_MAX + 1).fill({ op: 'test', path: '/a', value: 1 });
    expect(refusal(many).code).toBe(413);
    expect(applyJsonPatch({ a: 1 }, many.slice(1))).toEqual({ a: 1 });
  });

  it('creates a missing field on replace, as kube-apiserver does', () => {
    const replace = (path: string) => [{ op: 'replace', path, value: true }];
    expect(applyJsonPatch({ spec: { a: [] } }, replace('/spec/paused'))).toEqual({ spec: { a: [], paused: true } });
    expect(() => applyJsonPatch({ spec: { a: [] } }, replace('/status/paused'))).toThrow('rejected');
    expect(() => applyJsonPatch({ spec: { a: [] } }, replace('/spec/a/0'))).toThrow('rejected');
  });

  it('refuses the name __proto__, and changes no prototype', () => {
    expect(() => applyJsonPatch({}, [{ op: 'add', path: '/__proto__', value: { a: 1 } }])).toThrow('is not supported');
    expect(() => applyJsonPatch({}, [{ op: 'add', path: '/__proto__/a', value: 1 }])).toThrow('rejected our request');
    expect('a' in {}).toBe(false);
  });

  it('differs from a merge patch and a copy, which keep __proto__ as a field', () => {
    const merged = applyMergePatch({ data: {} }, JSON.parse('{"data":{"__proto__":{"polluted":"x"}}}'));
    expect(JSON.stringify(copyJson(merged))).toBe('{"data":{"__proto__":{"polluted":"x"}}}');
    expect(({} as any).polluted).toBeUndefined();
  });
});

describe('strategic merge patch', () => {
  it('merges long lists in linear time', () => {
    const variables = (value: string) => Array.from({ length: 20_000 }, (_, i) => ({ name: `v${i}`, value }));
    const pod = (value: string) => ({ spec: { containers: [{ name: 'a', env: variables(value) }] } });
    const finalizers = Array.from({ length: 20_000 }, (_, i) => `example.com/${i}`);
    let merged: unknown;
    const patch = { ...pod('new'), metadata: { finalizers } };
    const cost = costOf(() => {
      merged = applyStrategicPatch(schemaOf('core.v1/Pod'), { ...pod('old'), metadata: { finalizers } }, patch);
    });
    expect(merged).toEqual(patch);
    expect(cost).toBeLessThan(2000);
  });
});

describe('merge patch', () => {
  it('transforms any object without nulls into any other', () => {
    const value = fc.letrec((tie) => ({
      value: fc.oneof({ maxDepth: 3 }, fc.constantFrom(1, 'x', true), fc.array(fc.integer()), tie('object')),
      object: fc.dictionary(fc.constantFrom('a', 'b', 'c'), tie('value')),
    }));
    const diff = (a: any, b: any): any => {
      const patch: any = {};
      for (const k of Object.keys(a)) if (!(k in b)) patch[k] = null;
      for (const k of Object.keys(b)) {
        const both = [a[k], b[k]].every((v) => typeof v === 'object' && !Array.isArray(v));
        patch[k] = both ? diff(a[k], b[k]) : b[k];
      }
      return patch;
    };
    check(
      fc.property(value.object, value.object, (a: any, b: any) => {
        expect(applyMergePatch(a, diff(a, b))).toEqual(b);
      }),
    );
  });
});
