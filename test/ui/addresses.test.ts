// @module-tag extended
/** Members at unusual addresses, as the page and `keel ui` meet them. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { rmSync } from 'node:fs';
import { afterAll, beforeAll, expect, test } from 'vitest';
import type { StartOptions } from '../../src/index.js';
import { Browser } from '../support/clients/browser.js';
import { freePorts, listen } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { Members } from '../support/servers/members.js';
import { Authority } from '../support/tls/certificates.js';
import { needs } from '../support/vitest/tiers.js';

const authority = Authority.make();
const members = new Members();
let started = 0;
const urls = { plain: '', tls: '', mutual: '', nobody: '' };

async function start(options: Omit<StartOptions, 'config'>, config: StartOptions['config'] = {}): Promise<string> {
  const member = await members.start({ ...options, config }, `m${started++}`);
  await member.ready;
  return member.clientUrls[0]!;
}

beforeAll(async () => {
  const { cert, key } = authority.issue('server', { commonName: 'server', hosts: ['127.0.0.1'] });
  const [listenClientUrls, clientTls] = [['https://127.0.0.1:0'], { certFile: cert, keyFile: key }];
  urls.plain = await start({ listenClientUrls: ['http://127.0.0.1:0'] });
  urls.tls = await start({ listenClientUrls, clientTls });
  const strict = { ...clientTls, trustedCaFile: authority.caFile, clientCertAuth: true };
  urls.mutual = await start({ listenClientUrls, clientTls: strict });
  urls.nobody = `http://127.0.0.1:${await freePorts(1)}`;
});
afterAll(async () => {
  await members.dispose();
  rmSync(authority.dir, { recursive: true, force: true });
});

test.each<[string, () => string, boolean, RegExp]>([
  ['an unknown authority', () => urls.tls, false, /certificate .* unknown authority.*NODE_EXTRA_CA_CERTS/],
  ['an authority in NODE_EXTRA_CA_CERTS', () => urls.tls, true, /to look at/],
  ['a certificate for another name', () => urls.tls.replace('127.0.0.1', 'localhost'), true, /certificate .* rejected/],
  ['a demand for a client certificate', () => urls.mutual, true, /requires? a client certificate/],
  ['TLS behind an http URL', () => urls.tls.replace('https', 'http'), true, /want TLS/],
  ['no TLS behind an https URL', () => urls.plain.replace('http', 'https'), true, /(no|with) TLS/],
  ['nobody', () => urls.nobody, true, /nobody responds/],
])('keel ui says what it found when it meets %s', async (_what, url, trusts, said) => {
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: trusts ? authority.caFile : undefined };
  const ui = spawn(process.execPath, [KEEL_PROGRAM, 'ui', url()], { env });
  const [line] = await Promise.race([once(ui.stdout, 'data'), once(ui.stderr, 'data')]);
  ui.kill();
  expect(String(line)).toMatch(said);
});

// Browsers lead every name below localhost to this machine.
test.for(['[::1]', 'member_1.localhost'])(
  'the page may call a member at %s',
  needs('chromium'),
  async (host, { skip }) => {
    const bound = host === '[::1]' ? host : '127.0.0.1';
    const probe = await listen(0, bound.replace(/[[\]]/g, '')).catch(() => skip('this machine has no IPv6'));
    probe?.close();
    const [port] = await freePorts(1);
    const advertised = `http://${host}:${port}`;
    const listenClientUrls = ['http://127.0.0.1:0', `http://${bound}:${port}`];
    const url = await start({ listenClientUrls }, { advertiseClientUrls: [advertised] });
    const browser = await Browser.start();
    try {
      const page = await browser.open(`${url}/ui/`);
      const call = (origin: string) => page.evaluate(`fetch('${origin}/version').then(({ ok }) => ok, () => false)`);
      expect([await call(advertised), await call(urls.plain)]).toEqual([true, false]);
    } finally {
      await browser.close();
    }
  },
);
