// @module-tag extended
/** What `keel init --check` makes of the rpc CheckRestart, when the files on a machine change under its running member. */
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import type { CertificateSpec } from '../../../../src/base/pki/certificate.js';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { check } from '../../../../src/tools/init/check/index.js';
import { takeAddresses } from '../../../support/network/fixed-addresses.js';
import { needsSystem } from '../../../support/vitest/systems.js';
import { commandsIn, Machines } from './machines.js';

const [A, B] = ['127.75.3.1', '127.75.3.2'];

describe('keel init --check', { ...needsSystem('loopback'), timeout: 300_000 }, () => {
  takeAddresses(A);
  let machines: Machines;
  beforeAll(async () => {
    machines = new Machines();
    await machines.run(commandsIn(await machines.run([`keel init prod a=${A} b=${B}`])));
  }, 300_000);
  afterAll(() => machines.close());

  const inFolder = (file: string) => readFileSync(join(machines.dir, 'prod', file), 'utf8');

  /** Changes a file on the machine of `a` until the test ends. Null deletes it. */
  function change(file: string, edit: (text: string) => string | null): void {
    const path = machines.pathOn(A, `etc/keel/${file}`);
    const before = readFileSync(path, 'utf8');
    onTestFinished(() => writeFileSync(path, before));
    const after = edit(before);
    if (after === null) rmSync(path);
    else writeFileSync(path, after);
  }

  const peerCertificate = (spec: CertificateSpec) => () => {
    const issuer = { cert: inFolder('operator/peer-ca.crt'), key: inFolder('operator/peer-ca.key') };
    const good: CertificateSpec = { commonName: 'a', hosts: [A, '127.0.0.1'], usages: ['server', 'client'] };
    return makeCertificate({ ...good, ...spec, issuer, key: inFolder('member-a/peer.key') }).cert;
  };

  // The keys come first: a member whose key does not load keeps serving the certificate of the previous case.
  const CASES: [string, string, (text: string) => string | null, RegExp][] = [
    [
      'a peer key that does not fit',
      'peer.key',
      () => inFolder('member-b/peer.key'),
      /^failed Do not restart a .*peer.key.*$/,
    ],
    ['a missing key', 'server.key', () => null, /^failed Do not restart a .*server.key: no such file.*$/],
    [
      'a peer certificate only for servers',
      'peer.crt',
      peerCertificate({ usages: ['server'] }),
      /^failed a cannot open .* to b,.*$/,
    ],
    [
      'a peer certificate only for clients',
      'peer.crt',
      peerCertificate({ usages: ['client'] }),
      /^failed b cannot open .* to a,.*$/,
    ],
    ['a peer certificate for another host', 'peer.crt', peerCertificate({ hosts: [B] }), /^failed b cannot open/m],
    ['settings that are not YAML', 'keel.yaml', (text) => `${text}\n[`, /^failed Do not restart a .*yaml.*$/],
    ['an invalid setting', 'keel.yaml', (text) => `${text}election-timeout: 1\n`, /^failed .*election-timeout.*$/],
    [
      'another data directory',
      'keel.yaml',
      (text) => text.replace('keel/data', 'keel/typo'),
      /^failed .*typo has no log$/,
    ],
    ['force-new-cluster', 'keel.yaml', (text) => `${text}force-new-cluster: true\n`, /^failed .*force-new-cluster.*$/],
    [
      'the wrong CA in its settings',
      'keel.yaml',
      (text) => text.replace('/peer-ca.crt', '/ca.crt'),
      /^failed a cannot open/,
    ],
    [
      'another peer port',
      'keel.yaml',
      (text) => text.replace(/(?<=listen-peer.*)2380/, '2390'),
      /^unknown .*: listen-peer-urls.$/,
    ],
    ['a larger quota', 'keel.yaml', (text) => text.replace('#quota', 'quota'), /^ok .*$/],
  ];

  test.each(CASES)('says whether the members could restart if one has %s', async (_name, file, edit, expected) => {
    change(file, edit);
    const { findings } = await check(join(machines.dir, 'prod'));
    const ofRestart = findings.filter(({ subject }) => subject === 'restart');
    expect(ofRestart.map(({ status, message }) => `${status} ${message}`).join('\n')).toMatch(expected);
  });
});
