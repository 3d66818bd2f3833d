import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { systemAuthorities } from '../../../src/base/pki/authorities.js';

const folder = mkdtempSync(join(tmpdir(), 'keel-authorities-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const pem = (name: string): string => `-----BEGIN CERTIFICATE-----\n${name}\n-----END CERTIFICATE-----`;
function file(name: string, text = pem(name)): string {
  const path = join(folder, name);
  writeFileSync(path, text);
  return path;
}
const found = (env: NodeJS.ProcessEnv): string[] | null => systemAuthorities(env);

test('SSL_CERT_FILE and SSL_CERT_DIR replace the system’s authorities, and NODE_EXTRA_CA_CERTS adds to them', () => {
  const [one, extra] = [file('one'), file('extra', `\ufeff${pem('extra')}`)];
  expect(found({ SSL_CERT_FILE: one })).toEqual([pem('one')]);
  expect(found({ SSL_CERT_FILE: one, NODE_EXTRA_CA_CERTS: extra })).toEqual([pem('one'), pem('extra')]);
  const dir = join(folder, 'dir');
  mkdirSync(dir);
  file('dir/two', `${pem('two')}\r\n${pem('one')}\n`);
  file('dir/README', 'no certificate');
  expect(found({ SSL_CERT_FILE: one, SSL_CERT_DIR: `${dir}${delimiter}${join(folder, 'nowhere')}` })).toEqual([
    pem('one'),
    pem('two'),
  ]);
});
