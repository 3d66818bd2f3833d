import fc from 'fast-check';
import { expect, test } from 'vitest';
import type { PolicyRule } from '../../../../src/kube/api/api-types.js';
import { notCovered, TooManyRulesError } from '../../../../src/kube/apiserver/authz/not-covered.js';
import { ruleAllows } from '../../../../src/kube/apiserver/authz/rule.js';
import { check } from '../../../support/vitest/fc.js';

const listOf = (...values: string[]) => fc.uniqueArray(fc.constantFrom(...values), { maxLength: 3 });
const rule = fc.record(
  {
    verbs: listOf('get', 'list', '*'),
    apiGroups: listOf('', 'apps', '*'),
    resources: listOf('pods', 'pods/log', 'jobs', '*/log', '*'),
    resourceNames: listOf('a', 'b'),
    nonResourceURLs: listOf('/x', '/x/*', '/x/y', '*'),
  },
  { requiredKeys: ['verbs'] },
);

/** Every combination of a rule's lists, asked one by one. */
function slowly(held: PolicyRule[], wanted: PolicyRule[]): PolicyRule[] {
  const missing: PolicyRule[] = [];
  const ask = (part: PolicyRule): void => {
    const [resource = '', subresource = ''] = (part.resources?.[0] ?? '').split('/');
    const asked = {
      user: { username: '', uid: '', groups: [], extra: {} },
      verb: part.verbs[0]!,
      isResource: part.nonResourceURLs === undefined,
      group: part.apiGroups?.[0] ?? '',
      version: '',
      ...{ resource, subresource, namespace: '' },
      name: part.resourceNames?.[0] ?? '',
      path: part.nonResourceURLs?.[0] ?? '',
    };
    if (!held.some((one) => ruleAllows(one, asked))) missing.push(part);
  };
  for (const { verbs, apiGroups = [], resources = [], resourceNames = [], nonResourceURLs = [] } of wanted) {
    for (const verb of verbs) {
      for (const url of nonResourceURLs) ask({ verbs: [verb], nonResourceURLs: [url] });
      for (const group of apiGroups) {
        for (const resource of resources) {
          const part = { apiGroups: [group], resources: [resource], verbs: [verb] };
          if (resourceNames.length === 0) ask(part);
          for (const name of resourceNames) ask({ ...part, resourceNames: [name] });
        }
      }
    }
  }
  return missing;
}

const texts = (rules: PolicyRule[]) =>
  rules.map(({ verbs, ...rest }) => JSON.stringify([verbs, ...Object.entries(rest).sort()])).sort();

test('the missing permissions of a role equal those found by checking every combination', () => {
  const rules = fc.array(rule, { maxLength: 4 });
  const property = fc.property(rules, rules, (held, wanted) => {
    expect(texts(notCovered(held, wanted))).toEqual(texts(slowly(held, wanted)));
  });
  check(property, { runs: 500 });
});

const many = (name: string, count: number) => Array.from({ length: count }, (_, i) => `${name}${i}`);

test('a role with a billion combinations is checked quickly', () => {
  const huge = { verbs: many('v', 1000), apiGroups: many('g', 1000), resources: many('r', 1000) };
  const started = process.cpuUsage();
  expect(notCovered([{ verbs: ['get'], apiGroups: [''], resources: ['pods'] }], [huge])).toHaveLength(1000);
  expect(notCovered([{ verbs: ['*'], apiGroups: ['*'], resources: ['*'] }], [huge])).toEqual([]);
  expect(notCovered(huge.verbs.map((verb) => ({ ...huge, verbs: [verb] })).slice(0, 50), [huge])).toHaveLength(1000);
  expect(process.cpuUsage(started).user / 1000).toBeLessThan(1000);
});

test('rules that are too expensive to compare are refused early', () => {
  // Each value is in another half of the rules, so that no two of them share their fate.
  const part = (name: string, bit: number, i: number) => many(name, 256).filter((_, n) => ((n >> bit) ^ i) & 1);
  const held = Array.from({ length: 512 }, (_, i) => ({
    verbs: part('v', i % 8, i >> 3),
    apiGroups: part('g', (i >> 3) % 8, i >> 4),
    resources: part('r', (i >> 6) % 8, i >> 5),
  }));
  const wanted = { verbs: many('v', 256), apiGroups: many('g', 256), resources: many('r', 256) };
  const started = process.cpuUsage();
  expect(() => notCovered(held, [wanted])).toThrow(TooManyRulesError);
  expect(process.cpuUsage(started).user / 1000).toBeLessThan(1000);
});
