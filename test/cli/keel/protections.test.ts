/** A protection that is asked for in a way that does not count stops the start. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import fc from 'fast-check';
import { afterAll, expect, test } from 'vitest';
import { parseLine, variable, withVariables } from '../../../src/cli/keel/flags/flag-set.js';
import { AUTH, SECURITY } from '../../../src/cli/keel/flags/security.js';
import { besideFile, readConfigFile } from '../../../src/cli/keel/server/config-file.js';
import { PROTECTIONS } from '../../../src/cli/keel/server/protections.js';
import { serverConfig } from '../../../src/cli/keel/server/server-config.js';
import { serverFlags } from '../../../src/cli/keel/server/server-flags.js';
import { checkAsync } from '../../support/vitest/fc.js';

const folder = mkdtempSync(join(tmpdir(), 'keel-protections-'));
const path = join(folder, 'keel.yaml');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

async function configOf(text: string, args: string[] = [], env: NodeJS.ProcessEnv = {}) {
  writeFileSync(path, text);
  const file = await readConfigFile(serverFlags, path);
  return serverConfig(besideFile(serverFlags, file, parseLine(serverFlags, args), env));
}

const CLIENT = 'client-transport-security';
const PEER = 'peer-transport-security';
const HTTPS = 'listen-client-urls: https://127.0.0.1:1\nlisten-peer-urls: https://127.0.0.1:2\n';

type Value = string | number | boolean | string[];

/** A flag, a value that protects, one that does not, and its section and key if it has a section. */
const SETTINGS: readonly (readonly [flag: string, strong: Value, weak: Value, section?: string, key?: string])[] = [
  ['cert-file', 'a.pem', '', CLIENT, 'cert-file'],
  ['key-file', 'a.key', '', CLIENT, 'key-file'],
  ['auto-tls', true, false, CLIENT, 'auto-tls'],
  ['client-cert-auth', true, false, CLIENT, 'client-cert-auth'],
  ['trusted-ca-file', 'ca.pem', '', CLIENT, 'trusted-ca-file'],
  ['client-crl-file', 'crl.pem', '', CLIENT, 'client-crl-file'],
  ['client-cert-allowed-cn', ['ann'], [], CLIENT, 'allowed-cn'],
  ['client-cert-allowed-hostname', ['a', 'b'], [], CLIENT, 'allowed-hostname'],
  ['peer-cert-file', 'a.pem', '', PEER, 'cert-file'],
  ['peer-key-file', 'a.key', '', PEER, 'key-file'],
  ['peer-auto-tls', true, false, PEER, 'auto-tls'],
  ['peer-client-cert-auth', true, false, PEER, 'client-cert-auth'],
  ['peer-trusted-ca-file', 'ca.pem', '', PEER, 'trusted-ca-file'],
  ['peer-crl-file', 'crl.pem', '', PEER, 'crl-file'],
  ['peer-cert-allowed-cn', ['ann'], [], PEER, 'allowed-cn'],
  ['peer-cert-allowed-hostname', ['a'], [], PEER, 'allowed-hostname'],
  ['peer-skip-client-san-verification', false, true, PEER, 'skip-client-san-verification'],
  ['listen-client-urls', 'https://127.0.0.1:1', 'http://127.0.0.1:1'],
  ['listen-client-http-urls', 'https://127.0.0.1:3', 'http://127.0.0.1:3'],
  ['listen-metrics-urls', 'https://127.0.0.1:4', 'http://127.0.0.1:4'],
  ['listen-peer-urls', 'https://127.0.0.1:2', 'http://127.0.0.1:2'],
  ['allow-peer-tls-change', false, true],
  ['cipher-suites', ['TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384'], []],
  ['tls-min-version', 'TLS1.3', 'TLS1.2'],
  ['initial-root-password-file', 'password', ''],
  ['auth-token', 'jwt,priv-key=k,sign-method=ES256', 'simple'],
  ['auth-token-ttl', 30, 300],
  ['bcrypt-cost', 12, 10],
  ['auth-recheck-watches', true, false],
  ['client-limits', 'user:ann=1', ''],
  ['audit-log-path', 'audit.log', ''],
  ['cors', 'https://a.example', '*'],
  ['host-whitelist', 'a.example', ''],
  ['enable-grpc-gateway', false, true],
  ['enable-grpc-reflection', false, true],
  ['enable-pprof', false, true],
  ['ui', false, true],
  ['backup-url', 's3://bucket/a', ''],
  ['backup-encrypt-to', 'age1a', ''],
  ['backup-s3-sse', 'aws:kms', ''],
  ['backup-s3-sse-kms-key-id', 'key', ''],
];

type Setting = (typeof SETTINGS)[number];

function lineOf([flag, , , section, key]: Setting, value: Value): string {
  return section ? `${section}: {${key}: ${JSON.stringify(value)}}\n` : `${flag}: ${JSON.stringify(value)}\n`;
}

/** The lines without which a setting is invalid or a leftover. */
function needsOf([flag, , , section]: Setting): string {
  if (section) return HTTPS;
  const backup = flag.startsWith('backup-') && flag !== 'backup-url' ? 'backup-url: s3://bucket/a\n' : '';
  return flag.endsWith('key-id') ? `${backup}backup-s3-sse: aws:kms\n` : backup;
}

/** Each way to ask in vain, with the words by which the error names it. `file` has the lines that count. */
function waysOf(setting: Setting, file: string): [named: string, start: () => Promise<unknown>][] {
  const [flag, strong, , section, key] = setting;
  const json = JSON.stringify(strong);
  const ways: ReturnType<typeof waysOf> = [
    [`--${flag} is ignored beside`, () => configOf(file, [`--${flag}=${strong}`])],
    ...['ETCD', 'KEEL'].map((prefix): (typeof ways)[number] => {
      const name = variable(prefix, flag);
      return [`${name} is ignored beside`, () => configOf(file, [], { [name]: String(strong) })];
    }),
    [`${key ?? flag} has no effect`, () => configOf(`${file}---\n${lineOf(setting, strong)}`)],
  ];
  if (flag.includes('-')) {
    const typed = flag.replaceAll('-', '_');
    ways.push([`${typed} is unknown`, () => configOf(`${file}${typed}: ${json}`)]);
  }
  if (section === undefined) return ways;
  return [...ways, [`${flag} at the top`, () => configOf(`${flag}: ${json}\n${file}`)]];
}

test('a protection that is asked for in vain stops the start, unless the file gives it too', async () => {
  const property = fc.asyncProperty(fc.constantFrom(...SETTINGS), fc.nat(), async (setting, drawn) => {
    const [, strong, weak] = setting;
    const [lacking, giving] = [weak, strong].map((value) => needsOf(setting) + lineOf(setting, value));
    const wayIn = (file: string) => waysOf(setting, file)[drawn % waysOf(setting, file).length]!;
    const [named, start] = wayIn(lacking!);
    await expect(start()).rejects.toThrow(named);
    expect(await wayIn(giving!)[1]()).toEqual(await configOf(giving!));
  });
  await checkAsync(property, { runs: 300, examples: SETTINGS.map((setting) => [setting, 0]) });
});

test('a key at the top of the file never weakens its section', async () => {
  for (const setting of SETTINGS.filter(([, , , section]) => section)) {
    const [flag, strong, weak] = setting;
    const [section, top] = [HTTPS + lineOf(setting, strong), `${flag}: ${JSON.stringify(weak)}\n`];
    const wanted = await configOf(section);
    expect([await configOf(section + top), await configOf(top + section)], flag).toEqual([wanted, wanted]);
  }
});

test('a key at the top counts where its section is silent, and is ignored if its side has no TLS', async () => {
  for (const setting of SETTINGS.filter(([, , , section]) => section)) {
    const [flag, strong, weak] = setting;
    for (const value of [strong, weak]) {
      const top = `${flag}: ${JSON.stringify(value)}\n`;
      expect(await configOf(HTTPS + top), top).toEqual(await configOf(HTTPS + lineOf(setting, value)));
      expect(await configOf(top), top).toEqual(await configOf(''));
    }
  }
});

test('the error says where the setting belongs', async () => {
  for (const [flag, strong, weak, section, key] of SETTINGS.filter(([, , , section]) => section)) {
    const start = configOf(`${section}: {${key}: ${JSON.stringify(weak)}}`, [`--${flag}=${strong}`]);
    await expect(start).rejects.toThrow(`put it into ${path} as ${section}.${key}, or remove it`);
  }
});

test.each([
  [`${CLIENT}: {client-cert-auth: true}\n${CLIENT}: {cert-file: a}`, `${CLIENT} is repeated on line 4`],
  [`${CLIENT}:\n  client-cert-auth: false\n  <<: {client-cert-auth: true}`, 'by a merge'],
  [`${CLIENT}: {client-cert-auht: true}`, `write it as ${CLIENT}.client-cert-auth`],
  [`${CLIENT}: {cert-file: a, crl-file: b}`, `write it as ${CLIENT}.client-crl-file`],
  [`${PEER}: {ca-file: a}`, `write it as ${PEER}.trusted-ca-file`],
  [`${PEER}: {peer-client-cert-auth: true}`, `write it as ${PEER}.client-cert-auth`],
  [`${PEER}: {initial-root-password-file: a}`, 'write it as initial-root-password-file'],
  [`${PEER}: {cert-allowed-cn: a}`, 'takes a list such as [one, two], not "a"; correct its value'],
  ['client-cert-auth: 1', 'takes true or false, not 1; correct its value'],
  ['auth: {initial-root-password-file: a}', 'auth.initial-root-password-file is unknown'],
  ['tls: {client-cert-auth: true}', `write it as ${CLIENT}.client-cert-auth`],
  ['initial-root-password: a', 'write it as initial-root-password-file'],
  ['allowed-cn: [a]', `write it as ${CLIENT}.allowed-cn`],
  ['--client-cert-auth: true', `write it as ${CLIENT}.client-cert-auth`],
  ['backup-url: file:///a\nbackup-encrypt-too: age1a', 'write it as backup-encrypt-to'],
])('%j stops the start', async (text, why) => {
  await expect(configOf(HTTPS + text)).rejects.toThrow(why);
});

test.each([
  'enable-pprof: false\nenable-pprof: true',
  `${CLIENT}: {trusted-ca-file: old}\n${CLIENT}: {trusted-ca-file: new}`,
  `${CLIENT}: {ca-file: , debug: true}`,
  `${PEER}: {ca-file: a, trusted-ca-file: a}`,
  `x-tls: &tls {client-cert-auth: true}\n${PEER}: *tls`,
  `${PEER}: {skip-client-san-verification: false}\nexperimental-peer-skip-client-san-verification: true`,
  '---\nui: *missing',
])('%j withholds no protection', async (text) => {
  await expect(configOf(HTTPS + text)).resolves.toBeDefined();
});

test('flags and variables that ask for no protection may stand beside a file', async () => {
  const args = ['--name=a', '--client-cert-auth=false', '--trusted-ca-file=', '--auth-token=simple'];
  const env = { ETCD_DATA_DIR: 'a', ETCD_LISTEN_CLIENT_URLS: 'http://localhost:2379', ETCD_CERT_FILE: 'old.pem' };
  const file = `${HTTPS}${CLIENT}: {cert-file: new.pem, client-cert-auth: true, trusted-ca-file: ca.pem}`;
  expect(await configOf(file, args, env)).toEqual(await configOf(file));
});

test('a variable beside a file asks for its protection even with a value that the flag does not take', async () => {
  await expect(configOf('', [], { ETCD_CLIENT_CERT_AUTH: 'yes' })).rejects.toThrow('ETCD_CLIENT_CERT_AUTH is ignored');
});

test('a misspelled variable of a protection stops the start, and other unknown variables do not', () => {
  const start = (env: NodeJS.ProcessEnv) =>
    serverConfig(withVariables(serverFlags, parseLine(serverFlags, []), env, ['ETCD', 'KEEL']));
  expect(() => start({ KEEL_BACKUP_ENCRPYT_TO: 'age1a' })).toThrow('name it KEEL_BACKUP_ENCRYPT_TO');
  expect(() => start({ ETCD_INITIAL_ROOT_PASSWORD: 'a' })).toThrow('ETCD_INITIAL_ROOT_PASSWORD_FILE');
  const others = [
    'ROOT_PASSWORD',
    'PORT',
    'CERT',
    'KEY',
    'CACERT',
    'CA_FILE',
    'CLIENT_CERT',
    'BACKUP_DIR',
    'BACKUP_PORT',
    'NAEM',
  ];
  expect(start(Object.fromEntries(others.map((name) => [`ETCD_${name}`, 'a'])))).toEqual(start({}));
});

test('every flag for security or authentication is a protection, or is known to be none', () => {
  expect(SETTINGS.map(([flag]) => flag).sort()).toEqual(Object.keys(PROTECTIONS).sort());
  const others = [...SECURITY, ...AUTH].filter(({ name, inert }) => !inert && !(name in PROTECTIONS));
  expect(others.map(({ name }) => name)).toEqual([
    'peer-client-cert-file',
    'peer-client-key-file',
    'self-signed-cert-validity',
    'tls-max-version',
  ]);
});
