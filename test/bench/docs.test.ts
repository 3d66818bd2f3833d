import { expect, test } from 'vitest';
import { markdown } from '../../bench/docs.js';
import { amountOf, FAILED } from '../../bench/metrics.js';

test('the page of a benchmark run names its build, and tells wins from losses whether more or less is better', () => {
  const rate = (perSecond: number) => ({ ...FAILED, failed: 0, perSecond });
  const rounds = [
    { group: 'put', name: 'put, leader, 50 x 20', metrics: { keel: rate(2000), etcd: rate(1000) } },
    { group: 'idle', name: 'idle', metrics: { keel: amountOf(200, 'MiB', ''), etcd: amountOf(100, 'MiB', '') } },
  ];
  const systems = ['keel', 'etcd'].map((label) => ({ label, version: '1' }));
  const page = markdown(
    { command: 'bench', reports: [{ machine: {}, options: {}, systems, notes: [], rounds }] },
    'abc123',
  );
  expect(page).toContain('One run of the build abc123.');
  expect(page).toContain('| puts of 256 bytes, 1,000 in flight | 2,000 /s | 1,000 /s | 2.00x | better |');
  expect(page).toContain('| memory of an idle member after load | 200 MiB | 100 MiB | 2.00x | WORSE |');
});
