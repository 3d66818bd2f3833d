import { expect, test } from 'vitest';
import type { Hash, HashSource } from '../../src/tools/members/common-hash.js';
import { compareHashes } from '../../src/tools/members/common-hash.js';

/** A source that gives the answers in turn, and then repeats the last one. A string is the code of an error. */
function source(revisions: number[], answers: (Hash | string)[]): HashSource & { asked: number[] } {
  const next = <T>(list: T[]): T => (list.length > 1 ? list.shift()! : list[0]!);
  const asked: number[] = [];
  return {
    name: 'member',
    asked,
    revision: async () => next(revisions),
    async hashKv(revision) {
      asked.push(revision);
      const answer = next(answers);
      if (typeof answer === 'string') throw Object.assign(new Error(answer), { code: answer });
      return answer;
    },
  };
}

const hash = (value: number, compactRevision = 3): Hash => ({ hash: value, compactRevision });
const compare = (...sources: HashSource[]) => compareHashes(sources, { attempts: 3, pauseMs: 0 });

test('members are compared at the newest revision that all of them have', async () => {
  const sources = [source([9], [hash(1)]), source([7], [hash(1)])];
  expect(await compare(...sources)).toMatchObject({ verdict: 'equal', revision: 7 });
  expect(sources.map(({ asked }) => asked)).toEqual([[7], [7]]);
});

test('two members that differ are reported although a third cannot be compared', async () => {
  const { verdict } = await compare(source([9], [hash(1)]), source([9], [hash(2)]), source([9], ['ERR_COMPACTED']));
  expect(verdict).toBe('different');
});

test.each(['ERR_COMPACTED', 'ERR_FUTURE_REV', hash(2, 5)])('the answer %o leads to another attempt', async (answer) => {
  const comparison = await compare(source([7, 9], [hash(1)]), source([7, 9], [answer, hash(1)]));
  expect(comparison).toMatchObject({ verdict: 'equal', revision: 9 });
});

test('the attempts are bounded, and hashes of different compact revisions are no difference', async () => {
  const lagging = source([7], [hash(1, 3)]);
  expect((await compare(lagging, source([9], [hash(2, 5)]))).verdict).toBe('incomparable');
  expect(lagging.asked).toHaveLength(3);
});

test('a write that ends an idle period during the hash is no difference', async () => {
  const written = source([7, 7, 8], [hash(1, 3), hash(9, 7), hash(2, 7)]);
  const comparison = await compare(written, source([7, 7, 7, 8], [hash(5, 7), hash(5, 7), hash(2, 7)]));
  expect(comparison).toMatchObject({ verdict: 'equal', revision: 8 });
});

test('any other error of a member ends the comparison', async () => {
  await expect(compare(source([7], [hash(1)]), source([7], ['ERR_PERMISSION_DENIED']))).rejects.toThrow('PERMISSION');
});
