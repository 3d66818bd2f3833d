/** Draws configuration files in the spellings that people and templates write, and starts a real etcd on each. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { formatDurationMs } from '../../../src/base/go/duration.js';
import { readConfigFile } from '../../../src/cli/keel/server/config-file.js';
import { serverConfig } from '../../../src/cli/keel/server/server-config.js';
import { serverFlags } from '../../../src/cli/keel/server/server-flags.js';
import { freePorts } from '../../support/network/ports.js';
import { MemberProcess } from '../../support/servers/member-process.js';
import { checkAsync } from '../../support/vitest/fc.js';
import { needs } from '../../support/vitest/tiers.js';

const setting = (keys: string[], values: string[]) =>
  fc
    .tuple(fc.constantFrom(...keys), fc.constantFrom(': ', ' :  ', ':\t', ':\n  '), fc.constantFrom(...values))
    .map((parts) => parts.join(''));

const TEXTS = ['a', 'e1', '.', '2024-01-01', '12:30', '1e999', '"a"#b', '"a\nb"', "'a\nb'", '"a\\\'b"', '!!str 5'];
const NUMBERS = ['5000', '5_000', '+5000', '0o11610', '011610', '0X1388', '0B1000000000000', '5e3', '6000.0', '08000'];
const ANYTHING = ['off', '1', '-1', '1.5', 'some words', '""', '[a, 1]', '~'];
/** etcd 3.7 does not read these keys. */
const UNREAD = [
  'enable-v2',
  'discovery-fallback',
  'proxy-dial-timeout',
  'raft-read-timeout',
  'experimental-memory-mlock',
];

const line = fc.oneof(
  setting(['initial-cluster-token'], [...TEXTS, '!!binary YQ==', '>-\n   a\n   b']),
  setting(['quota-backend-bytes', 'snapshot-count', 'max-request-bytes'], NUMBERS),
  setting(['pre-vote', 'initial-election-tick-advance'], ['y', 'Off', 'NO', 'True', '!!bool "no"']),
  setting(['auto-compaction-retention'], ['"1"', '"+2"', '30m', '""']),
  setting(['log-outputs'], ['[\nstderr\n]', '[stderr,\nstdout]#a', '[]']),
  setting(['socket-options'], ['{\nreuse-address: true\n}', '{reuse-port: no, reuse-port: no}']),
  setting(['proxy'], ['off', 'Off', '"off"', 'no', '""']),
  setting(UNREAD, ANYTHING),
);

const ending = fc.constantFrom('', '---', '...', '---\n---', '--- # a', '---\nsnapshot-count: 7', '...\n---\n[a');

/** Returns the settings that etcd logs at its start. */
async function settingsOfEtcd(dir: string, file: string): Promise<Record<string, unknown>> {
  const etcd = new MemberProcess({
    kind: 'etcd',
    etcd: 'etcd-3.7',
    name: 'etcd',
    flags: ['--config-file', file],
    logFile: join(dir, 'log'),
    ready: '"starting etcd server"',
  });
  etcd.start();
  try {
    await etcd.ready();
    const lines = etcd.log().split('\n');
    return JSON.parse(lines.find((one) => one.includes('"starting an etcd server"')) as string);
  } finally {
    await etcd.kill9();
  }
}

test('a drawn configuration file gives Keel the settings that it gives etcd', needs('etcd-3.7'), async () => {
  const property = fc.asyncProperty(fc.array(line, { minLength: 6, maxLength: 16 }), ending, async (lines, end) => {
    const dir = mkdtempSync(join(tmpdir(), 'keel-config-'));
    try {
      const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
      const start = [
        `data-dir: ${join(dir, 'data')}`,
        `listen-client-urls: ${client}`,
        `advertise-client-urls: ${client}`,
        `listen-peer-urls: ${peer}`,
        `initial-advertise-peer-urls: ${peer}`,
        `initial-cluster: default=${peer}`,
        'unsafe-no-fsync: true',
        'snapshot-count: 1000',
      ];
      const file = join(dir, 'etcd.yaml');
      writeFileSync(file, [...start, ...lines, end].join('\n'));
      const theirs = await settingsOfEtcd(dir, file);
      const parsed = await readConfigFile(serverFlags, file);
      const { member } = serverConfig(parsed);
      expect(theirs).toMatchObject({
        'initial-cluster-token': member.initialClusterToken,
        'snapshot-count': member.snapshotCount,
        'max-request-bytes': parsed.values.get('max-request-bytes'),
        'quota-backend-bytes': member.quotaBackendBytes || 2 ** 31,
        'pre-vote': member.preVote,
        'initial-election-tick-advance': parsed.values.get('initial-election-tick-advance'),
        'auto-compaction-retention': formatDurationMs(member.autoCompactionRetention),
      });
    } finally {
      rmSync(dir, { recursive: true, force: true });
    }
  });
  await checkAsync(property, { runs: 20 });
});

test(
  'neither program reads TLS settings at the top of the file of a member without TLS',
  needs('etcd-3.7'),
  async () => {
    const dir = mkdtempSync(join(tmpdir(), 'keel-config-'));
    onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
    const file = join(dir, 'etcd.yaml');
    const leftovers = ['cert-file: gone', 'key-file: gone', 'trusted-ca-file: gone', 'client-cert-auth: true'];
    for (const kind of ['etcd', 'keel'] as const) {
      const [client, peer] = (await freePorts(2)).map((port) => `http://127.0.0.1:${port}`);
      const urls = [`listen-client-urls: ${client}`, `listen-peer-urls: ${peer}`, `data-dir: ${join(dir, kind)}`];
      writeFileSync(file, [...urls, ...leftovers, ...leftovers.map((line) => `peer-${line}`)].join('\n'));
      const flags = ['--config-file', file];
      const member = new MemberProcess({
        kind,
        etcd: 'etcd-3.7',
        name: kind,
        flags,
        logFile: join(dir, `${kind}.log`),
      });
      member.start();
      onTestFinished(() => member.kill9());
      await member.ready();
      expect((await fetch(`${client}/health`)).status).toBe(200);
    }
  },
);
