import { expect, test } from 'vitest';
import { limitedGroups } from '../../../../src/base/env/system/cgroup.js';

const NO_V1_LIMIT = '9223372036854771712\n';
const V2_MOUNT = '30 24 0:26 / /sys/fs/cgroup rw,nosuid shared:4 - cgroup2 cgroup2 rw,nsdelegate\n';

function limitWith(files: Record<string, string>): number {
  return Math.min(...limitedGroups((path) => files[path] ?? null).map(({ limit }) => limit));
}

test.each([
  { slice: 'max', service: '300', limit: 300 },
  { slice: '200', service: 'max', limit: 200 },
  { slice: '200', service: '300', limit: 200 },
  { slice: 'max', service: 'max', limit: Number.POSITIVE_INFINITY },
])(
  'under cgroup v2, a slice of $slice and a service of $service give the limit $limit',
  ({ slice, service, limit }) => {
    const files = {
      '/proc/self/cgroup': '0::/stores.slice/keel.service\n',
      '/proc/self/mountinfo': V2_MOUNT,
      '/sys/fs/cgroup/stores.slice/memory.max': `${slice}\n`,
      '/sys/fs/cgroup/stores.slice/keel.service/memory.max': `${service}\n`,
      '/sys/fs/cgroup/stores.slice/keel.service/memory.low': '100\n',
      '/sys/fs/cgroup/other.slice/memory.max': '50\n',
    };
    expect(limitWith(files)).toBe(limit);
  },
);

test('memory.high is a limit, also in a container whose own group is the root', () => {
  const files = {
    '/proc/self/cgroup': '0::/\n',
    '/proc/self/mountinfo': V2_MOUNT,
    '/sys/fs/cgroup/memory.max': '300\n',
    '/sys/fs/cgroup/memory.high': '250\n',
  };
  expect(limitWith(files)).toBe(250);
});

test.each([
  { own: '1000\n', withParents: '1000', limit: 1000 },
  { own: NO_V1_LIMIT, withParents: '500', limit: 500 },
])('a container under cgroup v1 has the limit $limit, whatever it has reserved', ({ own, withParents, limit }) => {
  const files = {
    '/proc/self/cgroup': '5:cpu,cpuacct:/task/one\n4:memory:/task/one\n0::/\n',
    '/proc/self/mountinfo': '40 36 0:36 /task/one /my\\040groups rw - cgroup cgroup rw,memory\n',
    '/my groups/memory.limit_in_bytes': own,
    '/my groups/memory.soft_limit_in_bytes': '64\n',
    '/my groups/memory.stat': `cache 0\nhierarchical_memory_limit ${withParents}\n`,
  };
  expect(limitWith(files)).toBe(limit);
});

test('a system without cgroups has no limit', () => {
  expect(limitWith({})).toBe(Number.POSITIVE_INFINITY);
});

test('the use of a cgroup v2 has its sockets and those of its siblings, but no files that the kernel can drop', () => {
  const files: Record<string, string> = {
    '/proc/self/cgroup': '0::/stores.slice/keel.service\n',
    '/proc/self/mountinfo': V2_MOUNT,
    '/sys/fs/cgroup/stores.slice/memory.max': '1000\n',
    '/sys/fs/cgroup/stores.slice/memory.stat': 'anon 700\nfile 90\nsock 50\nanon_thp 200\n',
    '/sys/fs/cgroup/stores.slice/keel.service/memory.max': '300\n',
    '/sys/fs/cgroup/stores.slice/keel.service/memory.stat': 'anon 100\nfile 90\nsock 40\npagetables 2\n',
  };
  const groups = limitedGroups((path) => files[path] ?? null);
  expect(groups.map((group) => ({ limit: group.limit, use: group.use() }))).toEqual([
    { limit: 1000, use: 750 },
    { limit: 300, use: 142 },
  ]);
});

test('the use of a cgroup v1 is the anonymous memory of all its processes', () => {
  const files: Record<string, string> = {
    '/proc/self/cgroup': '4:memory:/\n',
    '/sys/fs/cgroup/memory/memory.limit_in_bytes': '1000\n',
    '/sys/fs/cgroup/memory/memory.stat': 'rss 100\ntotal_cache 500\ntotal_rss 300\ntotal_rss_huge 200\ntotal_shmem 5\n',
  };
  const [group] = limitedGroups((path) => files[path] ?? null);
  expect({ use: group?.use() }).toEqual({ use: 305 });
});
