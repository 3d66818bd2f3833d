// @module-tag extended
/** The built programs and keel/client verify a server before they send it anything, and keelctl proves who its user is. */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { KeelClientOptions } from '../../../src/client/index.js';
import { KeelClient } from '../../../src/client/index.js';
import { runKeelctlProgram } from '../../support/programs/ctl.js';
import { PATIENCE_MS } from '../../support/time/until.js';
import type { CertFiles } from '../../support/tls/certificates.js';
import { Authority } from '../../support/tls/certificates.js';
import { asSystemCa, listenAs } from '../../support/tls/ends.js';
import type { Server } from './support/server.js';
import { startServer } from './support/server.js';

const PATIENT = ['--dial-timeout=60s', '--command-timeout=60s'];

const ca = Authority.make();
const otherCa = Authority.make('other ca', join(ca.dir, 'other'));
const issue = (name: string, host = '127.0.0.1', by = ca): CertFiles =>
  by.issue(name, { commonName: name, hosts: [host] });
const [root, ann] = [issue('root'), issue('ann')];
const SERVERS = {
  genuine: issue('genuine'),
  'for another host': issue('misnamed', '127.0.0.2'),
  'of another CA': issue('stranger', '127.0.0.1', otherCa),
};
const ALL = Object.keys(SERVERS);

let member: Server;
beforeAll(async () => {
  const { cert, key } = SERVERS.genuine;
  writeFileSync(join(ca.dir, 'password'), 'secret');
  const tls = [`--cert-file=${cert}`, `--key-file=${key}`, `--trusted-ca-file=${ca.caFile}`, '--peer-auto-tls'];
  const auth = ['--client-cert-auth', `--initial-root-password-file=${join(ca.dir, 'password')}`];
  member = await startServer({ hasTls: true, flags: [...tls, ...auth] });
});
afterAll(async () => {
  await member?.[Symbol.asyncDispose]();
  ca.remove();
});

/** @param connect ends its client when `verdict` resolves. @returns the servers to which it has sent anything */
async function trustedServers(connect: (url: string, verdict: Promise<boolean>) => Promise<unknown>) {
  const trusted: string[] = [];
  for (const [name, files] of Object.entries(SERVERS)) {
    using server = await listenAs(files);
    await connect(server.url, server.hearsClient);
    if (await server.hearsClient) trusted.push(name);
  }
  return trusted;
}

describe('keelctl', () => {
  const cacert = `--cacert=${ca.caFile}`;
  const system = asSystemCa(otherCa);

  test.each<[string, string[], Record<string, string>, string[]]>([
    ['--cacert', [cacert], system, ['genuine']],
    ['ETCDCTL_CACERT', [], { ...system, ETCDCTL_CACERT: ca.caFile }, ['genuine']],
    ['no flag', [], system, ['of another CA']],
    ['--insecure-transport=false', ['--insecure-transport=false'], system, ['of another CA']],
    ['--insecure-skip-tls-verify', [cacert, '--insecure-skip-tls-verify'], {}, ALL],
  ])('with %s sends its request only to the servers that it should trust', async (_, flags, env, expected) => {
    const run = (url: string, interrupt: Promise<boolean>) =>
      runKeelctlProgram({ args: [`--endpoints=${url}`, ...PATIENT, ...flags, 'get', 'a'], env, interrupt });
    expect(await trustedServers(run)).toEqual(expected);
  });

  test('make-mirror verifies its destination by --dest-cacert, and not by --cacert', async () => {
    const source = [`--endpoints=https://127.0.0.1:${member.ports.client}`, cacert, '--user=root:secret'];
    const own = [`--cert=${ann.cert}`, `--key=${ann.key}`];
    const destination = [`--dest-cacert=${otherCa.caFile}`, '--dest-user=ann:secret'];
    const put = await runKeelctlProgram({ args: [...source, ...own, ...PATIENT, 'put', 'a', 'b'] });
    expect(put.code).toBe(0);
    const run = (url: string, interrupt: Promise<boolean>) =>
      runKeelctlProgram({ args: [...source, ...own, ...PATIENT, 'make-mirror', ...destination, url], interrupt });
    expect(await trustedServers(run)).toEqual(['of another CA']);
  });

  test.each<[string, CertFiles, string[], RegExp]>([
    ["root's certificate", root, [], /^root\n$/],
    ['a certificate that names no user', ann, [], /user name not found/],
    ["root's password in --user", ann, ['--user=root:secret'], /^root\n$/],
    ["root's password in --password", ann, ['--user=root', '--password=secret'], /^root\n$/],
    ['a wrong password', root, ['--user=root:wrong'], /invalid user ID or password/],
  ])('with %s is served only if that proves it to be root', async (_, { cert, key }, flags, expected) => {
    const tls = [`--endpoints=https://127.0.0.1:${member.ports.client}`, cacert, `--cert=${cert}`, `--key=${key}`];
    const { out, err } = await runKeelctlProgram({ args: [...tls, ...PATIENT, ...flags, 'user', 'list'] });
    expect(out || err).toMatch(expected);
  });
});

describe('keel/client', () => {
  const trusted = readFileSync(ca.caFile);

  test.each<[string, KeelClientOptions['tls'], string[]]>([
    ['no option', undefined, []],
    ['tls.ca', { ca: trusted }, ['genuine']],
    ['tls.servername', { ca: trusted, servername: '127.0.0.2' }, ['for another host']],
    ['tls.insecureSkipVerify', { ca: trusted, insecureSkipVerify: true }, ALL],
    ['tls.insecureSkipVerify as false', { ca: trusted, insecureSkipVerify: false }, ['genuine']],
    ['tls.insecureSkipVerify as a text', { ca: trusted, insecureSkipVerify: 'false' as never }, ['genuine']],
  ])('with %s sends its request only to the servers that it should trust', async (_, tls, expected) => {
    const run = async (endpoints: string, verdict: Promise<boolean>): Promise<void> => {
      const client = new KeelClient({ endpoints, ...(tls && { tls }), requestTimeoutMs: 0 });
      // The server never responds, so the request fails when the client is closed.
      await Promise.allSettled([client.get('a'), verdict.then(() => client.close())]);
    };
    expect(await trustedServers(run)).toEqual(expected);
  });
});

test('a member sends spans only to a collector that OTEL_EXPORTER_OTLP_CERTIFICATE verifies', async () => {
  const env = { ...asSystemCa(otherCa), OTEL_EXPORTER_OTLP_CERTIFICATE: ca.caFile, OTEL_BSP_SCHEDULE_DELAY: '10' };
  const flags = ['--enable-distributed-tracing', '--distributed-tracing-sampling-rate=1000000'];
  const run = async (url: string, verdict: Promise<boolean>): Promise<void> => {
    await using traced = await startServer({ flags: [...flags, `--distributed-tracing-address=${url}`], env });
    await traced.client.status(PATIENCE_MS);
    await verdict;
  };
  expect(await trustedServers(run)).toEqual(['genuine']);
});
