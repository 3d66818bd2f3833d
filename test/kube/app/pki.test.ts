import { createPrivateKey, X509Certificate } from 'node:crypto';
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { Pki } from '../../../src/kube/app/pki.js';
import { openPki } from '../../../src/kube/app/pki.js';

let home: string;
beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), 'keel-test-pki-'));
});
afterEach(() => rmSync(home, { recursive: true, force: true }));

const options = () => ({ dir: join(home, 'data', 'pki'), hosts: ['127.0.0.1'], now: Date.now() });
const open = (): Pki => openPki(options());

test('two servers that start at once share one authority and one token key', () => {
  let second: Pki | undefined;
  const first = openPki({
    ...options(),
    // Another process, from beginning to end, after this one has found no folder.
    get hosts() {
      second ??= open();
      return ['127.0.0.1'];
    },
  });
  expect(first).toEqual(second);
  expect(open()).toEqual(first);
  expect(readdirSync(join(home, 'data'))).toEqual(['pki']);
});

test('a certificate that does not match its key is reissued', () => {
  const before = open();
  const key = join(home, 'data', 'pki', 'admin.key');
  writeFileSync(key, before.server.key);
  const after = open();
  expect(after.ca).toEqual(before.ca);
  expect(after.admin.key).toBe(readFileSync(key, 'utf8'));
  expect(new X509Certificate(after.admin.cert).checkPrivateKey(createPrivateKey(after.admin.key))).toBe(true);
});
