import { expect, test } from 'vitest';
import type { LogLine } from '../../../src/base/util/interfaces/log.js';
import { memoryLogger, nullLogger } from '../../../src/base/util/interfaces/log.js';
import { localRanges, usualRanges } from '../../../src/kube/app/address-ranges.js';

const NEW = { kubernetesIp: undefined, log: nullLogger };
const PAIR = /^127\.(\d+)\.0\.0\/12 127\.(\d+)\.0\.0\/16$/;
const text = ({ serviceCidr, clusterCidr }: { serviceCidr: string; clusterCidr: string }) =>
  `${serviceCidr} ${clusterCidr}`;

test('clusters on one machine get separate address ranges, which are released at a stop', async () => {
  const first = await localRanges(NEW);
  const second = await localRanges(NEW);
  expect(text(first)).toMatch(PAIR);
  expect(text(second)).toMatch(PAIR);
  expect(second.clusterCidr).not.toBe(first.clusterCidr);
  expect(second.serviceCidr).not.toBe(first.serviceCidr);
  first.release();
  second.release();
});

test('a cluster keeps its address ranges, and warns if another process uses them', async () => {
  const log: LogLine[] = [];
  const first = await localRanges(NEW);
  const kubernetesIp = first.serviceCidr.replace('.0/12', '.1');
  const again = await localRanges({ kubernetesIp, log: memoryLogger(log) });
  expect(text(again)).toBe(text(first));
  expect(log.map((line) => line.msg)).toEqual(['another process of this machine has these addresses of pods']);
  first.release();
  again.release();
});

test('address ranges given by flags are used', async () => {
  const given = { serviceCidr: '127.64.0.0/16', clusterCidr: '127.65.0.0/16' };
  const ranges = await localRanges({ ...NEW, ...given });
  expect(text(ranges)).toBe('127.64.0.0/16 127.65.0.0/16');
  ranges.release();
  expect(text(usualRanges({}))).toBe('10.96.0.0/12 10.244.0.0/16');
});

test('a cluster of simulated nodes cannot get a process node', async () => {
  await expect(localRanges({ kubernetesIp: '10.96.0.1', log: nullLogger })).rejects.toThrow(
    /Services of this cluster have addresses as 10\.96\.0\.1.*another --data-dir/,
  );
});
