/** Files that flags name, as editors, shells and Windows save them: each reads like a clean one, or the message says why not. */
import { X509Certificate } from 'node:crypto';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { read, readPair } from '../../src/base/env/tls/files.js';
import { makeCertificate } from '../../src/base/pki/certificate.js';
import { readText } from '../../src/base/util/files/text-file.js';
import { readConfigFile } from '../../src/cli/keel/server/config-file.js';
import { serverFlags } from '../../src/cli/keel/server/server-flags.js';
import { loadClusterConfig } from '../../src/cluster/cluster-config.js';
import { fromKubeconfig } from '../../src/kube/kit/index.js';
import { Images } from '../../src/kube/node/runtime/images.js';

const folder = mkdtempSync(join(tmpdir(), 'keel-saved-'));
const path = join(folder, 'file');
afterAll(() => rmSync(folder, { recursive: true, force: true }));

const utf16 = (text: string, bigEndian = false): Buffer => {
  const bytes = Buffer.from(text, 'utf16le');
  return bigEndian ? bytes.swap16() : bytes;
};
const SAVED: Readonly<Record<string, (text: string) => Buffer>> = {
  'with a byte-order mark': (text) => Buffer.from(`\ufeff${text}`),
  'with the line ends of Windows': (text) => Buffer.from(text.replaceAll('\n', '\r\n')),
  'with blanks at the ends of lines': (text) => Buffer.from(text.replaceAll('\n', ' \t\n')),
  'as UTF-16': (text) => utf16(`\ufeff${text}`),
  'as UTF-16, big-endian': (text) => utf16(`\ufeff${text}`, true),
};

const { cert, key } = makeCertificate({ commonName: 'localhost' });
const FILES: Readonly<Record<string, readonly [text: string, result: () => unknown]>> = {
  '--config-file': [
    'name: Zoë\ninitial-cluster: Zoë=http://127.0.0.1:2380\npre-vote: false\n',
    async () => Object.fromEntries((await readConfigFile(serverFlags, path)).values),
  ],
  'cluster.config.json': [
    '{\n"members": [{ "name": "a",\n"listenClientUrls": "http://127.0.0.1:1", "listenPeerUrls": "http://127.0.0.1:2" }]\n}\n',
    () => loadClusterConfig(path, new Set()),
  ],
  '--images': ['shop:\n  cmd: [node, 8080]\n  env: { WHO: Zoë }\n', () => new Images(path).find('shop')],
  'a kubeconfig': [
    'current-context: c\ncontexts: [{ name: c, context: { cluster: k, user: u } }]\nclusters:\n- name: k\n  cluster: { server: "https://127.0.0.1:1" }\nusers: []\n',
    () => fromKubeconfig(path),
  ],
  'a certificate with its key': [
    cert + key,
    () => {
      readPair(path, path);
      return new X509Certificate(read(path)).fingerprint256;
    },
  ],
};

describe.each(Object.entries(FILES))('%s is read like a clean file', (_name, [text, result]) => {
  test.each(Object.entries(SAVED))('%s', async (_how, save) => {
    writeFileSync(path, text);
    const clean = await result();
    writeFileSync(path, save(text));
    expect(await result()).toEqual(clean);
  });
});

test('a carriage return ends a line of a text file, also after a comment', () => {
  writeFileSync(path, '# a member\rname: a\r');
  expect(readText(path)).toBe('# a member\nname: a\n');
});

test.each([false, true])(
  'UTF-16 without a byte-order mark is refused with that cause (big-endian: %s)',
  (bigEndian) => {
    writeFileSync(path, utf16('name: a\n', bigEndian));
    expect(() => readText(path)).toThrow(
      `${path}, line 1: the text has a zero byte, as UTF-16 without a byte-order mark has`,
    );
  },
);

test('a no-break space in a text file is refused with its line number', () => {
  writeFileSync(path, '# Attention\u00a0: un\u00a0test\na: 1\nname:\u00a0x\n');
  expect(() => readText(path)).toThrow(`${path} has a no-break space on line 3: type a plain one`);
});

test('a text file in another encoding is refused with the file, the line and the remedy', () => {
  writeFileSync(path, Buffer.from('a: 1\nname: Zo\xeb\n', 'latin1'));
  expect(() => readText(path)).toThrow(`${path} is not UTF-8 (see line 2): save it in this encoding`);
});
