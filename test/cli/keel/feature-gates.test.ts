import { isDeepStrictEqual } from 'node:util';
import { describe, expect, test } from 'vitest';
import { GATE_NAMES, inertGateWarnings } from '../../../src/cli/keel/flags/feature-gates.js';
import { parseLine } from '../../../src/cli/keel/flags/flag-set.js';
import { serverConfig } from '../../../src/cli/keel/server/server-config.js';
import { serverFlags } from '../../../src/cli/keel/server/server-flags.js';

const config = (...args: string[]) => serverConfig(parseLine(serverFlags, args)).member;

test.each(GATE_NAMES.filter((name) => !name.startsWith('All')))('the gate %s either has an effect or warns', (name) => {
  const flag = (isOn: boolean): string => `--feature-gates=LeaseCheckpoint=true,${name}=${isOn}`;
  const isInert = isDeepStrictEqual(config(flag(true)), config(flag(false)));
  const warnings = isInert ? [expect.stringContaining(`${name} has no effect here`)] : [];
  for (const isOn of [true, false]) expect(inertGateWarnings(parseLine(serverFlags, [flag(isOn)]))).toEqual(warnings);
});

describe('flags of corruption checks, lease checkpoints and compaction', () => {
  test("have etcd's defaults", () => {
    expect(config()).toMatchObject({
      initialCorruptCheck: false,
      corruptCheckMs: 0,
      compactHashCheck: false,
      compactHashCheckMs: 60_000,
      leaseCheckpoint: false,
      compactionBatchLimit: 1000,
      compactionSleepMs: 10,
    });
  });

  test('are accepted with their names in etcd 3.6', () => {
    const gates =
      '--feature-gates=InitialCorruptCheck=true,CompactHashCheck=true,LeaseCheckpoint=T,StopGRPCServiceOnDefrag=0';
    expect(config(gates, '--corrupt-check-time=5s', '--compaction-sleep-interval=3ms')).toMatchObject({
      initialCorruptCheck: true,
      corruptCheckMs: 5000,
      compactHashCheck: true,
      leaseCheckpoint: true,
      compactionSleepMs: 3,
    });
  });

  test('are all turned on by AllAlpha, except those that are given by name', () => {
    expect(config('--feature-gates=CompactHashCheck=false,AllAlpha=true')).toMatchObject({
      initialCorruptCheck: true,
      compactHashCheck: false,
      leaseCheckpoint: true,
    });
  });

  test('add up if --feature-gates is given twice', () => {
    const twice = config('--feature-gates=CompactHashCheck=true', '--feature-gates=LeaseCheckpoint=true');
    expect(twice).toMatchObject({ compactHashCheck: true, leaseCheckpoint: true });
  });

  test('are accepted with their names in etcd 3.5', () => {
    const args = [
      '--experimental-initial-corrupt-check',
      '--experimental-corrupt-check-time=5s',
      '--experimental-compact-hash-check-enabled=true',
      '--experimental-compact-hash-check-time=2m',
      '--experimental-enable-lease-checkpoint',
      '--experimental-enable-lease-checkpoint-persist',
      '--experimental-compaction-batch-limit=7',
    ];
    expect(config(...args)).toMatchObject({
      initialCorruptCheck: true,
      corruptCheckMs: 5000,
      compactHashCheck: true,
      compactHashCheckMs: 120_000,
      leaseCheckpoint: true,
      compactionBatchLimit: 7,
    });
  });

  test.each([
    ['--feature-gates=Nope=true', /unrecognized feature gate: Nope/],
    ['--feature-gates=LeaseCheckpoint', /missing bool value for feature gate LeaseCheckpoint/],
    ['--feature-gates=LeaseCheckpoint=maybe', /invalid value of LeaseCheckpoint=maybe/],
    [
      '--feature-gates=LeaseCheckpointPersist=true',
      /^enabling feature gate LeaseCheckpointPersist requires enabling feature gate LeaseCheckpoint$/,
    ],
    ['--experimental-enable-lease-checkpoint-persist', /requires enabling feature gate LeaseCheckpoint/],
    ['--compact-hash-check-time=0s', /^--compact-hash-check-time must be >0 \(set to 0/],
  ])('%s is refused', (flag, why) => {
    expect(() => config(flag)).toThrow(why);
  });

  test('are refused if a feature gate is given by both of its names', () => {
    const both = ['--experimental-initial-corrupt-check', '--feature-gates=InitialCorruptCheck=true'];
    expect(() => config(...both)).toThrow(/cannot specify both flags/);
  });

  test.each(['corrupt-check-time', 'warning-apply-duration', 'bootstrap-defrag-threshold-megabytes'])(
    '%s is refused if it is given by both of its names',
    (name) => {
      const value = name.startsWith('bootstrap') ? '5' : '5s';
      expect(() => config(`--${name}=${value}`, `--experimental-${name}=${value}`)).toThrow(
        `cannot set --experimental-${name} and --${name} at the same time, please use --${name} only`,
      );
    },
  );
});
