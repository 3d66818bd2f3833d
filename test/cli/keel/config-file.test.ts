import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { readConfigFile } from '../../../src/cli/keel/server/config-file.js';
import { serverConfig } from '../../../src/cli/keel/server/server-config.js';
import { serverFlags } from '../../../src/cli/keel/server/server-flags.js';

const folder = mkdtempSync(join(tmpdir(), 'keel-config-'));
const path = join(folder, 'keel.yaml');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const read = (text: string) => {
  writeFileSync(path, text);
  return readConfigFile(serverFlags, path);
};

describe('a configuration file', () => {
  test.each(['', 'experimental-'])('turns tracing on with keys that begin with "%s"', async (prefix) => {
    const settings = ['address: 127.0.0.1:1', 'service-name: store', 'instance-id: a', 'sampling-rate: 5'];
    const lines = ['enable-distributed-tracing: true', ...settings.map((line) => `distributed-tracing-${line}`)];
    const { options } = serverConfig(await read(lines.map((line) => prefix + line).join('\n')));
    expect(options.distributedTracing).toEqual({
      address: '127.0.0.1:1',
      serviceName: 'store',
      instanceId: 'a',
      samplingRate: 5,
    });
  });

  test('sets the same options as flags', async () => {
    const parsed = await read(`
name: a   # a comment
data-dir: d
listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
listen-peer-urls: "http://127.0.0.1:3"
initial-cluster: a=http://localhost:2380
heartbeat-interval: 50
election-timeout: 500
pre-vote: no
quota-backend-bytes: -1
auto-compaction-retention: "5m"
compaction-sleep-interval: 3000000
experimental-corrupt-check-time: 5000000000
experimental-snapshot-catch-up-entries: 77
feature-gates: CompactHashCheck=true
log-outputs: [stdout, stderr]
log-level: warn
cors: http://a,http://b
socket-options: {reuse-port: true}
discovery-config:
future-key: {deep: [1]}
`);
    const config = serverConfig(parsed);
    expect(config.member).toMatchObject({
      name: 'a',
      dataDir: 'd',
      // Not asked for beside listen-client-urls, as on the command line.
      advertiseClientUrls: ['http://localhost:2379'],
      heartbeatMs: 50,
      electionMs: 500,
      preVote: false,
      quotaBackendBytes: -1,
      autoCompactionRetention: 300_000,
      compactionSleepMs: 3,
      corruptCheckMs: 5000,
      snapshotCatchUpEntries: 77,
      compactHashCheck: true,
    });
    expect(config.options.listenPeerUrls).toEqual(['http://127.0.0.1:3']);
    expect(config.options.listenClientUrls).toEqual(['http://127.0.0.1:1', 'http://127.0.0.1:2']);
    expect(config.log).toMatchObject({ level: 'warn', outputs: ['stdout', 'stderr'] });
    expect(config.options.corsOrigins).toEqual(['http://a', 'http://b']);
    expect(parsed.given.has('socket-reuse-port')).toBe(true);
    expect(parsed.notes[0]?.msg).toMatch(/^loaded server configuration, other configuration command line flags/);
  });

  test('has sections for TLS options', async () => {
    const { values } = await read(
      JSON.stringify({
        'client-transport-security': {
          'cert-file': 'c',
          'client-cert-auth': true,
          'allowed-cn': ['n', 'm'],
          'allowed-hostname': ['h'],
        },
        'peer-transport-security': { 'key-file': 'k', 'allowed-cn': ['a', 'b'], 'skip-client-san-verification': true },
        'cipher-suites': ['A', 'B'],
      }),
    );
    expect(Object.fromEntries(values)).toMatchObject({
      'cert-file': 'c',
      'client-cert-auth': true,
      'client-cert-allowed-cn': 'n,m',
      'client-cert-allowed-hostname': 'h',
      'peer-key-file': 'k',
      'peer-cert-allowed-cn': 'a,b',
      'peer-skip-client-san-verification': true,
      'cipher-suites': 'A,B',
    });
  });

  test('leaves settings at their default that a template wrote as empty', async () => {
    const parsed = await read(`
listen-client-urls: ''
advertise-client-urls: ''
initial-cluster-state: ''
self-signed-cert-validity: 0
discovery-config: { token: '', client: { dial-timeout: 1000, secure: { cert: '' }, auth: { username: '' } } }
`);
    expect(parsed.notes).toHaveLength(1);
    expect(serverConfig(parsed)).toEqual(serverConfig(await read('')));
  });

  test('may be empty', async () => {
    expect(serverConfig(await read('')).member.name).toBe('default');
    expect(serverConfig(await read('# nothing\n')).member.name).toBe('default');
  });

  test('causes a warning for an unknown key, with the closest known one', async () => {
    const { notes } = await read('listen-client-url: http://127.0.0.1:1\npeer-transport-security: { cert-fil: x }');
    expect(notes.slice(1).map(({ level, fields }) => ({ level, ...fields }))).toEqual([
      { level: 'warn', path, key: 'listen-client-url', 'did-you-mean': 'listen-client-urls' },
      { level: 'warn', path, key: 'cert-fil', 'did-you-mean': 'cert-file' },
    ]);
  });

  test.each([
    ['quota-backend-bytes', '8GiB', 8 * 2 ** 30],
    ['quota-backend-bytes', '8GB', 8e9],
    ['max-request-bytes', '2.5MiB', 2.5 * 2 ** 20],
    ['watch-progress-notify-interval', '5m', 300e9],
    ['experimental-corrupt-check-time', '1h30m', 5400e9],
    ['backup-retention', '1d', 86_400e9],
    ['election-timeout', '2.5s', 2500],
    ['auth-token-ttl', '10m', 600],
  ])('takes %s: %s as well as the bare number', async (key, withUnit, number) => {
    const { values } = await read(`${key}: ${withUnit}`);
    expect(values).toEqual((await read(`${key}: ${number}`)).values);
    expect(values).not.toEqual((await read('')).values);
  });

  test('takes every number and boolean in quotes as it takes it without them', async () => {
    const outcome = (text: string) =>
      read(text).then(
        ({ values }) => values,
        () => 'refused',
      );
    const oneOfEachKind = new Map(serverFlags.map(({ kind, name }) => [kind, name]));
    for (const kind of ['string', 'urls'] as const) oneOfEachKind.delete(kind);
    const names = [...oneOfEachKind.values(), 'heartbeat-interval', 'auth-token-ttl', 'self-signed-cert-validity'];
    for (const name of names) {
      for (const word of ['100', '0', '+7', '0x10', '8.589934592e+09', 'true', 'False', 'yes', '-', '1x', 'null_']) {
        expect(await outcome(`${name}: "${word}"`), `${name}: ${word}`).toEqual(await outcome(`${name}: ${word}`));
      }
    }
    const { values } = await read('snapshot-count: "100"\nquota-backend-bytes: "-1"\npre-vote: "false"\nname: "007"');
    expect(Object.fromEntries(values)).toMatchObject({
      'snapshot-count': 100,
      'quota-backend-bytes': -1,
      'pre-vote': false,
      name: '007',
    });
  });

  test.each([
    ['name: a\nname: b', 'name: b', 'name is repeated on line 2'],
    ['name: a\nName: b', 'name: b', 'Name is repeated on line 2'],
    ['name: a\n<<: {name: b}', 'name: a', 'name is repeated on line 2 of the configuration file, by a merge'],
    ['<<: {name: b}\nname: a', 'name: a', null],
    ['socket-options: {reuse-port: true}\nsocket-options: {}', '', 'socket-options is repeated on line 2'],
    ['name: a\n---\n# The end.\n...\n', 'name: a', null],
    ['name: a\n---\n\nname: [b', 'name: a', 'ignored from line 4 on'],
    [' name: a\ndata-dir: b', 'name: a', 'ignored from line 2 on'],
    ['{"name": "a"}\n}', 'name: a', 'ignored from line 2 on'],
    ['name: "a"# b', 'name: a', null],
    ['name: "a\\\'b"', `name: a'b`, null],
    ['log-outputs: [\nstderr,\n"a\nb"\n]\nname: "c\nd"', 'log-outputs: [stderr, a b]\nname: c d', null],
    ['data-dir: .\nname: e1', 'data-dir: "."\nname: "e1"', null],
    ['initial-cluster-token: 2024-01-01\nname: 12:30', 'initial-cluster-token: "2024-01-01"\nname: "12:30"', null],
    ['name: !!binary YQ==', 'name: a', null],
    ['snapshot-count: 0o17\nmax-wals: 0X1_F', 'snapshot-count: 15\nmax-wals: 31', null],
    ['snapshot-count: 1:30\nname: 0o17', 'snapshot-count: 90\nname: "0o17"', null],
    ['auto-compaction-retention: "+2"', 'auto-compaction-retention: 2h', null],
    ['peer-transport-security:\n  allowed-cn:\n  -', '', null],
    ['proxy: off\ndiscovery-endpoints: ""', '', null],
    ['log-level: Warning', 'log-level: warn', null],
    ['log-level: dpanic', 'log-level: panic', null],
    ['experimental-initial-corrupt-check: 1', '', 'takes true or false, not 1; it is ignored'],
  ])('%j means the same as %j', async (text, plain, warning) => {
    const parsed = await read(text);
    expect(serverConfig(parsed)).toEqual(serverConfig(await read(plain)));
    const warnings = parsed.notes.filter(({ level }) => level === 'warn').map(({ msg }) => msg);
    expect(warnings).toEqual(warning === null ? [] : [expect.stringContaining(warning)]);
  });

  test('gets an error that names the key and what it takes, for every key', async () => {
    for (const { name } of serverFlags.filter(({ name }) => name !== 'config-file' && name !== 'version'))
      await expect(read(`${name}: {a: b}`)).rejects.toThrow(new RegExp(`^${name} takes \\S`));
  });

  test('keeps a password out of its errors', async () => {
    await expect(read('discovery-config: {password: 1234}')).rejects.toThrow(/^discovery-config.password takes \D*$/);
  });

  test.each([
    ['heartbeat-interval: x', 'takes a whole number of milliseconds, or a duration such as 500ms, not "x"'],
    ['heartbeat-interval: 10us', 'heartbeat-interval takes a whole number of milliseconds'],
    ['auth-token-ttl: -5m', 'auth-token-ttl takes a whole number of seconds'],
    ['max-wals: -1', 'max-wals takes a whole number from 0 on, not -1'],
    ['max-txn-ops: 1.5', 'max-txn-ops takes a whole number from 0 on, not 1.5'],
    ['max-txn-ops: 1KiB', 'max-txn-ops takes a whole number from 0 on, not "1KiB"'],
    ['quota-backend-bytes: 8 gigs', 'quota-backend-bytes takes a size such as 512KiB or 8GiB'],
    ['name: 5', 'name takes text, which may need quotes, not 5'],
    ['corrupt-check-time: 5 minutes', 'corrupt-check-time takes a duration such as 500ms or 5m'],
    ['peer-transport-security: {auto-tls: 1}', 'peer-transport-security.auto-tls takes true or false, not 1'],
    ['log-outputs: stderr', 'log-outputs takes a list such as [one, two], not "stderr"'],
    ['listen-peer-urls: [http://a:1]', 'on one line with commas between them, not a list'],
    ['client-transport-security: 5', 'client-transport-security takes indented lines of "name: value", not 5'],
    ['a', 'keel.yaml takes lines of "name: value", not a single value'],
    ['name: [a', 'error converting YAML to JSON: yaml: '],
    ['initial-cluster-state: old', 'initial-cluster-state takes "new" or "existing", not "old"'],
    ['listen-client-urls: ftp://a:1', 'unexpected error setting up listen-client-urls: URL scheme must be http'],
    ['log-outputs: [default, stderr]', 'multi logoutput for "default" is not supported yet'],
    ['name: "a\ndata-dir: b', 'Missing closing "quote'],
    ['name: "a\n---\nb"', 'error converting YAML to JSON: yaml: '],
    [' name: ]a\n data-dir: b', 'error converting YAML to JSON: yaml: '],
    ['...\nname: a', 'error converting YAML to JSON: yaml: '],
    ['proxy: e1', 'proxy takes'],
    ['proxy: on', 'proxy takes "off" or "readonly" or "on", not true'],
    ['enable-distributed-tracing: 1', 'takes true or false, not 1'],
    ['backup-url: 5', 'backup-url takes text'],
    ['proxy: "on"', '--proxy: there is no v2 proxy'],
  ])('%j is refused', async (text, why) => {
    await expect(read(text).then(serverConfig)).rejects.toThrow(why);
  });

  test('that is missing is named in the error', async () => {
    await expect(readConfigFile(serverFlags, 'nofile.yaml')).rejects.toThrow(
      'open nofile.yaml: no such file or directory',
    );
  });
});
