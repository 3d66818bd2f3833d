import { describe, expect, test } from 'vitest';
import { parseLine, withVariables } from '../../../src/cli/keel/flags/flag-set.js';
import { serverConfig } from '../../../src/cli/keel/server/server-config.js';
import { serverFlags, serverUsage } from '../../../src/cli/keel/server/server-flags.js';
import { filesUnder } from '../../repo/house.js';

function parse(args: string[], env: Record<string, string> = {}) {
  return withVariables(serverFlags, parseLine(serverFlags, args), env, ['ETCD', 'KEEL']);
}

describe('flags are read as Go reads them', () => {
  test.each([[['-name', 'a']], [['--name', 'a']], [['--name=a']], [['-name=a']]])('%j', (args) => {
    expect(parse(args).values.get('name')).toBe('a');
  });

  test.each([
    ['7d', 168],
    ['1.5d', 36],
    ['1d12h', 36],
  ])('--backup-retention also takes %s, which is %d hours', (text, hours) => {
    expect(parse(['--backup-retention', text]).values.get('backup-retention')).toBe(hours * 3_600_000);
  });

  test('a boolean takes a value only after =', () => {
    expect(parse(['--pre-vote']).values.get('pre-vote')).toBe(true);
    expect(parse(['--pre-vote=false']).values.get('pre-vote')).toBe(false);
    expect(() => parse(['--pre-vote', 'false'])).toThrow('"false" is not a valid flag; did you mean --pre-vote=false?');
  });

  test.each([
    [['--nope'], 'flag provided but not defined: -nope'],
    [['--listen-client-url', 'x'], 'not defined: -listen-client-url\nDid you mean --listen-client-urls?'],
    [['--name'], 'flag needs an argument: -name'],
    [
      ['--heartbeat-interval', 'x'],
      'invalid value "x" for flag -heartbeat-interval: parse error\n--heartbeat-interval takes a whole number of milliseconds',
    ],
    [['--pre-vote=maybe'], 'invalid boolean value "maybe" for -pre-vote: parse error'],
    [['--max-wals=-1'], 'invalid value "-1" for flag -max-wals: parse error'],
    [['--max-learners', '99999999999999999999'], 'value out of range'],
    [
      ['--initial-cluster-state=old'],
      'invalid value "old" for flag -initial-cluster-state: invalid value "old"\n--initial-cluster-state takes new or existing.',
    ],
    [['--v2-deprecation', 'never'], 'invalid value "never" for flag -v2-deprecation: invalid value "never"'],
    [['---name'], 'bad flag syntax: ---name'],
    [['stray'], '"stray" is not a valid flag'],
    [['name', 'a'], '"name" is not a valid flag; did you mean --name?'],
    [['--listen-peer-urls', 'ftp://h:1'], 'URL scheme must be http, https, unix, or unixs: ftp://h:1'],
    [['--listen-peer-urls', 'http://h'], 'URL address does not have the form "host:port": http://h'],
    [['--listen-peer-urls', 'http://h:1/x'], 'URL must not contain a path: http://h:1/x'],
    [['--listen-peer-urls', 'http://h:99999'], 'URL address does not have the form "host:port"'],
  ])('%j is refused', (args, text) => {
    expect(() => parse(args)).toThrow(text);
  });

  test('environment variables set flags that are not on the command line, and must not contradict it', () => {
    expect(parse([], { ETCD_NAME: 'e' }).values.get('name')).toBe('e');
    expect(parse([], { KEEL_SNAPSHOT_COUNT: '7' }).values.get('snapshot-count')).toBe(7);
    expect(parse([], { ETCD_NAME: '' }).given.has('name')).toBe(false);
    expect(() => parse(['--name=a'], { ETCD_NAME: 'e' })).toThrow(/shadowed by corresponding command-line flag/);
    expect(parse([], { ETCD_NAME: 'e', KEEL_NAME: 'k' }).values.get('name')).toBe('k');
    expect(parse([], { ETCD_NOPE: '1', KEEL_TEST_SEED: '1', ETCD_NAME: 'e' }).notes).toEqual([
      {
        level: 'info',
        msg: 'recognized and used environment variable',
        fields: { 'variable-name': 'ETCD_NAME', 'variable-value': 'e' },
      },
      {
        level: 'warn',
        msg: 'unrecognized environment variable',
        fields: { 'environment-variable': 'ETCD_NOPE=1' },
      },
    ]);
    expect(parse([], { ETCD_LISTEN_CLIENT_URL: 'x' }).notes[0]?.fields['did-you-mean']).toBe('ETCD_LISTEN_CLIENT_URLS');
    expect(() => parse([], { ETCD_HEARTBEAT_INTERVAL: 'x' })).toThrow(/ETCD_HEARTBEAT_INTERVAL/);
  });

  test('variables that container images or Keel itself set cause no warning', () => {
    const named = filesUnder('src', '.ts').flatMap(
      ({ text }) => text.match(/(?<=env\.|^ +|')KEEL_[A-Z_]+(?=\b[^(])/gm) ?? [],
    );
    expect(named).toContain('KEEL_SUPERVISED');
    const set = [...named, 'KEEL_VERSION', 'ETCD_VERSION', 'KEEL_FC_SEED'].filter(
      (name) => !/^KEEL_(CONFIG_FILE|LOG_LEVEL|INITIAL_CLUSTER_TOKEN)$/.test(name),
    );
    expect(parse([], Object.fromEntries(set.map((name) => [name, '3.6.0']))).notes).toEqual([]);
  });
});

describe('the configuration of a member', () => {
  const config = (args: string[]) => serverConfig(parse(args));

  test("has etcd's defaults", () => {
    const { member, options } = config([]);
    expect(member.dataDir).toBe('default.etcd');
    expect(member.initialCluster).toEqual([{ name: 'default', peerUrls: ['http://localhost:2380'] }]);
    expect(options.listenClientUrls).toEqual(['http://localhost:2379']);
    expect(options.clientTls).toMatchObject({ certFile: '', minVersion: 'TLSv1.2', maxVersion: 'TLSv1.3' });
  });

  test('has initial members with several peer URLs', () => {
    const { member } = config(['--initial-cluster=a=http://h:1,b=http://h:2,a=http://h:3', '--name=a']);
    expect(member.initialCluster).toEqual([
      { name: 'a', peerUrls: ['http://h:1', 'http://h:3'] },
      { name: 'b', peerUrls: ['http://h:2'] },
    ]);
  });

  test('accepts URLs with blanks, capitals and extra commas, as templates leave them', () => {
    const url = ' HTTP://127.0.0.1:1/ ,';
    const { member, options } = config([
      `--listen-client-urls=,${url}`,
      `--advertise-client-urls=${url}`,
      `--initial-advertise-peer-urls=${url}\n`,
      `--initial-cluster=,a=${url}\n`,
      '--name=a',
    ]);
    const plain = ['http://127.0.0.1:1'];
    expect(options.listenClientUrls).toEqual(plain);
    expect(member.advertiseClientUrls).toEqual(plain);
    expect(member.advertisePeerUrls).toEqual(plain);
    expect(member.initialCluster).toEqual([{ name: 'a', peerUrls: plain }]);
  });

  test.each([
    [
      ['--listen-client-urls=http://:1', '--advertise-client-urls=http://:1'],
      '--advertise-client-urls "http://:1" must',
    ],
    [['--initial-advertise-peer-urls=https://:1'], '--initial-advertise-peer-urls "https://:1" must be "host:port"'],
    [['--listen-metrics-urls=http://example.com:1'], 'expected IP in URL for binding (http://example.com:1)'],
    [
      ['--listen-client-urls=http://127.0.0.1:1'],
      '--advertise-client-urls is required when --listen-client-urls is set explicitly',
    ],
    [['--listen-peer-urls=http://example.com:1'], 'expected IP in URL for binding (http://example.com:1)'],
    [['--tls-min-version=TLS1.4'], 'unexpected TLS version "TLS1.4" (must be one of: TLS1.2, TLS1.3)'],
    [
      ['--tls-min-version=TLS1.3', '--tls-max-version=TLS1.2'],
      'min version (TLS1.3) is greater than max version (TLS1.2)',
    ],
    [['--cipher-suites=FOO'], 'unexpected TLS cipher suite "FOO"'],
    [
      ['--tls-min-version=TLS1.3', '--cipher-suites=TLS_RSA_WITH_AES_128_GCM_SHA256'],
      'cipher suites cannot be configured when only TLS1.3 is enabled',
    ],
    [['--auto-compaction-mode=x'], 'unknown auto-compaction-mode "x"'],
    [['--auto-compaction-mode=revision', '--auto-compaction-retention=x'], 'error parsing CompactionRetention'],
    [['--log-level=loud'], 'unrecognized level: "loud"'],
    [['--logger=x'], 'unknown logger option "x"'],
    [['--log-format=x'], 'unknown log format: x, supported values json, console'],
    [['--log-outputs=default,stderr'], 'multi logoutput for "default" is not supported yet'],
    [['--enable-log-rotation'], '--log-outputs requires a single file path when --log-rotate-config-json is defined'],
    [
      ['--enable-log-rotation', '--log-outputs=a,b'],
      '--log-outputs requires a single file path when --log-rotate-config-json is defined',
    ],
    [
      ['--enable-log-rotation', '--log-outputs=a', '--log-rotation-config-json={"maxsize":"x"}'],
      'invalid log rotation config: json: cannot unmarshal string into Go struct field logRotationConfig.Logger.maxsize of type int',
    ],
    [
      ['--enable-log-rotation', '--log-outputs=a', '--log-rotation-config-json={'],
      'improperly formatted log rotation config: ',
    ],
    [['--discovery-srv=a', '--initial-cluster=default=http://h:1'], 'multiple discovery or bootstrap flags are set'],
    [['--discovery-token=a'], 'both --discovery-token and --discovery-endpoints must be set'],
    [['--discovery-token=a', '--discovery-endpoints=b'], '--discovery-token: Keel uses no discovery service'],
    [['--initial-cluster=a'], 'invalid element "a": want name=url'],
  ])('%j is refused', (args, text) => {
    expect(() => config(args)).toThrow(text);
  });

  test('accepts a log level in capitals', () => {
    expect(config(['--log-level=WARN']).log.level).toBe('warn');
  });

  test('reads the retention of a compaction by time as hours or a duration, by revision as a number', () => {
    expect(config(['--auto-compaction-retention=2']).member.autoCompactionRetention).toBe(7_200_000);
    expect(config(['--auto-compaction-retention=5m']).member.autoCompactionRetention).toBe(300_000);
    const byRevision = config(['--auto-compaction-mode=revision', '--auto-compaction-retention=1000']).member;
    expect(byRevision.autoCompactionRetention).toBe(1000);
  });

  test.each([
    '--snapshot-count=0',
    '--snapshot-catchup-entries=0',
    '--auth-token-ttl=0',
    '--watch-progress-notify-interval=0',
    '--warning-unary-request-duration=0',
    '--auto-compaction-retention=',
    '--log-level=',
    '--log-format=',
    '--metrics=',
    '--backend-bbolt-freelist-type=other',
    '--v2-deprecation=write-only-skip-check',
    '--distributed-tracing-address=127.0.0.1:4317',
    '--experimental-distributed-tracing-sampling-rate=5',
    '--discovery-dial-timeout=9s',
    '--feature-gates=AllAlpha=false,AllBeta=true',
  ])('%s starts a member with the defaults, as in etcd', (flag) => {
    expect(config([flag])).toEqual(config([]));
  });

  test('keeps all segments of the log with --max-wals=0', () => {
    expect(config(['--max-wals=0']).member.maxWals).toBe(Number.MAX_SAFE_INTEGER);
  });

  test('takes the nanoseconds of a duration for a retention by revision, as etcd does', () => {
    const { member } = config(['--auto-compaction-mode=revision', '--auto-compaction-retention=5m']);
    expect(member.autoCompactionRetention).toBe(300e9);
  });

  test('accepts flags of missing features with their default', () => {
    expect(() => config(['--enable-pprof=false', '--metrics=basic', '--cert-file='])).not.toThrow();
  });

  test("accepts numbers in Go's notations, and above 2^53", () => {
    const { member } = config(['--max-txn-ops=0x10', '--max-wals=010', '--quota-backend-bytes=9223372036854775807']);
    expect(member.maxTxnOps).toBe(16);
    expect(member.maxWals).toBe(8);
    expect(member.quotaBackendBytes).toBe(Number.MAX_SAFE_INTEGER);
    expect(config(['--quota-backend-bytes=-1']).member.quotaBackendBytes).toBe(-1);
  });

  test('is explained by a usage text that lists every flag with an effect', () => {
    const usage = serverUsage();
    for (const { name, help } of serverFlags) {
      if (help !== '' && !['version', 'config-file'].includes(name)) expect(usage).toContain(`\n  --${name} '`);
    }
    expect(usage.match(/^[A-Z][^\n]*:$/gm)?.slice(0, 6)).toEqual([
      'Usage:',
      'Member:',
      'Clustering:',
      'Security:',
      'Auth:',
      'Profiling and Monitoring:',
    ]);
  });
});

test('the warning about an unknown variable shows no password', () => {
  const env = { ETCD_ROOT_PASSWORD: 'hunter2', ETCD_ROOT_USER: 'root:hunter2', ETCD_URL: 'http://root:hunter2@host' };
  const { notes } = withVariables([], parseLine([], []), env, ['ETCD']);
  expect(notes).toHaveLength(3);
  expect(JSON.stringify(notes)).not.toContain('hunter2');
});

test.each<[string[], Record<string, string>, boolean, number]>([
  [[], {}, true, 1],
  [[], { ETCD_AUTO_COMPACTION_RETENTION: '0h60m' }, true, 1],
  [[], { ETCD_AUTO_COMPACTION_RETENTION: '1h' }, false, 1],
  [[], { ETCD_AUTO_COMPACTION_RETENTION: '0h60m', KEEL_AUTO_COMPACTION_RETENTION: '2h' }, false, 2],
  [['--auto-compaction-retention=0'], {}, false, 0],
  [['--auto-compaction-mode=revision'], {}, false, 0],
])('beside %j and %j, --adaptive-compaction is %s, and %i hours are kept', (args, env, compactNearQuota, hours) => {
  const { member } = serverConfig(parse(['--adaptive-compaction', ...args], env));
  expect(member).toMatchObject({ compactNearQuota, autoCompactionRetention: hours * 3_600_000 });
});

test.each([
  [[], undefined],
  [['--allow-peer-tls-change'], true],
  [['--allow-peer-tls-change=false'], false],
])('with %j, a member gets --allow-peer-tls-change as %s', (args, expected) => {
  const { member } = serverConfig(parse(['--members-file=members', '--stateful-set', ...args]));
  expect(member.allowPeerTlsChange).toBe(expected);
});
