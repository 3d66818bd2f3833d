import { X509Certificate } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { makeCertificate } from '../../../../src/base/pki/certificate.js';
import { der, Tag } from '../../../../src/base/pki/der.js';
import { signRequest } from '../../../../src/base/pki/signing-request.js';
import type { CertificateSigningRequest } from '../../../../src/kube/api/api-types.js';
import type { KubeObject } from '../../../../src/kube/api/object.js';
import type { Authorizer } from '../../../../src/kube/apiserver/authz/authorizer.js';
import { signerGuard } from '../../../../src/kube/apiserver/authz/signers.js';
import { certificateSigningRequestKind } from '../../../../src/kube/apiserver/kinds/certificates/certificate-signing-request.js';
import { base64Of, certificateRequest, ORGANIZATION } from '../../support/certificate-request.js';
import { admissionRequest, fakeKind, refused } from '../../support/fake-cluster.js';

const KIND = fakeKind('certificates.k8s.io', 'certificatesigningrequests', 'CertificateSigningRequest', false);
const CLIENT = 'kubernetes.io/kube-apiserver-client';

const request = (
  signerName: string,
  status: object = {},
  pem = certificateRequest([[ORGANIZATION, 'dev']]),
): KubeObject => ({
  apiVersion: 'certificates.k8s.io/v1',
  kind: KIND.kind,
  metadata: { name: 'r' },
  spec: { signerName, request: base64Of(pem) },
  status,
});

/** @param may `approve example.com/*` */
function write(object: KubeObject, subresource = '', ...may: string[]): Promise<void> {
  const authorizer = {
    authorize: async ({ verb, resource, name }) => ({
      allowed: resource === 'signers' && may.includes(`${verb} ${name}`),
      reason: '',
    }),
  } as Authorizer;
  const oldObject = subresource === '' ? null : request(object.spec.signerName);
  const operation = oldObject === null ? 'CREATE' : 'UPDATE';
  return signerGuard(authorizer).validate({
    ...admissionRequest({ kind: 'Pod', object, oldObject, operation, subresource }),
    kind: KIND,
    name: 'r',
  });
}

describe('CertificateSigningRequests', () => {
  it('are approved and signed only with permission for their signer', async () => {
    const approved = request('example.com/a', { conditions: [{ type: 'Approved' }] });
    expect((await refused(write(approved, 'approval', 'sign example.com/a'))).message).toBe(
      'certificatesigningrequests.certificates.k8s.io "r" is forbidden: user not permitted to approve requests with signerName "example.com/a"',
    );
    await write(approved, 'approval', 'approve example.com/a');
    await write(approved, 'approval', 'approve example.com/*');
    const signed = request('example.com/a', { certificate: 'eA==' });
    expect((await refused(write(signed, 'status', 'approve example.com/a'))).code).toBe(403);
    await write(signed, 'status', 'sign example.com/*');
  });

  it('are approved by anybody once the plug-in CertificateApproval is disabled, and still not signed', async () => {
    const authorizer = { authorize: async () => ({ allowed: false, reason: '' }) } as unknown as Authorizer;
    const objects = { object: request('example.com/a', { certificate: 'eA==' }), oldObject: request('example.com/a') };
    const update = (subresource: string) =>
      signerGuard(authorizer, ['CertificateApproval']).validate({
        ...admissionRequest({ kind: 'Pod', ...objects, operation: 'UPDATE', subresource }),
        kind: KIND,
      });
    await update('approval');
    expect((await refused(update('status'))).code).toBe(403);
  });

  it('cannot obtain system:masters, however the group is encoded', async () => {
    const wide = der(Tag.BMP_STRING, Buffer.from('system:masters', 'utf16le').swap16());
    for (const text of ['system:masters', wide, der(Tag.PRINTABLE_STRING, Buffer.from('system:masters'))]) {
      const pem = certificateRequest([
        [ORGANIZATION, 'dev'],
        [ORGANIZATION, text],
      ]);
      expect((await refused(write(request(CLIENT, {}, pem)))).message).toContain(
        `use of ${CLIENT} signer with system:masters group is not allowed`,
      );
      await write(request('example.com/a', {}, pem));
    }
    await write(request(CLIENT));
  });

  it('are signed for exactly the request that was checked, whatever surrounds its PEM block', async () => {
    const master = certificateRequest([[ORGANIZATION, 'system:masters']]);
    const dev = certificateRequest([[ORGANIZATION, 'dev']]);
    const head = '-----BEGIN CERTIFICATE REQUEST-----\n';
    const issuer = makeCertificate({ isCa: true });
    const twisted = [
      `${head}-A\n${master}`,
      `${dev}${master}`,
      `${master}${dev}`,
      `${head}${master}`,
      master.replace(head, `${head}Proc-Type: 4\n\n`),
      master.replaceAll('CERTIFICATE REQUEST', 'NEW CERTIFICATE REQUEST'),
      `-----BEGIN X-----\n${master}`,
      master.replace('\n-----END', 'AAAA\n-----END'),
      certificateRequest([[ORGANIZATION, 'system:masters\0']]),
      certificateRequest([[ORGANIZATION, der(0x1c, Buffer.from('system:masters', 'utf16le'))]]),
      'x',
      '',
    ];
    for (const pem of twisted) {
      const made = request(CLIENT, {}, pem);
      expect(certificateSigningRequestKind.validateCreate?.(made as CertificateSigningRequest), pem).toHaveLength(1);
      expect((await refused(write(made))).message).toContain('failed to parse CSR: ');
      expect(() => signRequest(pem, { issuer })).toThrow();
    }
    const signed = new X509Certificate(signRequest(`Certificate Request:\n  Data\n${dev}`, { issuer }));
    expect(signed.subject).toBe('O=dev');
  });
});

it('lets a bundle of CAs name a signer only if its user may attest for that signer', async () => {
  const create = (signerName: string) => {
    const authorizer = {
      authorize: async ({ verb, name }) => ({ allowed: `${verb} ${name}` === 'attest example.com/*', reason: '' }),
    } as Authorizer;
    const kind = fakeKind('certificates.k8s.io', 'clustertrustbundles', 'ClusterTrustBundle', false);
    return signerGuard(authorizer).validate({
      ...admissionRequest({ kind: 'Pod', object: request(signerName) }),
      kind,
    });
  };
  await create('');
  await create('example.com/a');
  await expect(create('example.org/a')).rejects.toMatchObject({ code: 403 });
});
