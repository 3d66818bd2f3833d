// @module-tag extended
import { generateKeyPairSync } from 'node:crypto';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { makeCertificate } from '../../../src/base/pki/certificate.js';
import { signRequest } from '../../../src/base/pki/signing-request.js';
import { fromKubeconfig, HttpApiClient, PODS, SIGNING_REQUESTS } from '../../../src/kube/kit/index.js';
import { base64Of, certificateRequest, REQUEST_KEY } from '../support/certificate-request.js';
import { KubeWorld } from '../support/kube-world.js';

let world: KubeWorld;
beforeAll(async () => {
  const controllers = ['certificatesigningrequest-signing-controller'];
  world = await KubeWorld.start([], { plane: { controllers } });
});
afterAll(() => world?.stop());

async function approved(name: string, usages: string[]) {
  const made = await world.create(SIGNING_REQUESTS, {
    apiVersion: 'certificates.k8s.io/v1',
    kind: 'CertificateSigningRequest',
    metadata: { name },
    spec: {
      request: base64Of(certificateRequest()),
      signerName: 'kubernetes.io/kube-apiserver-client',
      usages,
    },
  });
  const conditions = [{ type: 'Approved', status: 'True', reason: 'KubectlApprove', message: 'by a test' }];
  await world.client.resource(SIGNING_REQUESTS).update('', { ...made, status: { conditions } }, 'approval');
  return world.until('an answer', async () => {
    const { status } = (await world.get(SIGNING_REQUESTS, '', name))!;
    return (status.certificate !== undefined || status.conditions.length > 1) && status;
  });
}

test('an approved certificate authenticates its user', async () => {
  const { certificate } = await approved('jane', ['client auth']);
  const cert = Buffer.from(certificate, 'base64').toString();
  const { server, ca } = fromKubeconfig(world.plane.kube.kubeconfig);
  const client = new HttpApiClient({ server, ...(ca === undefined ? {} : { ca }), cert, key: REQUEST_KEY });
  await expect(client.resource(PODS).list('default')).rejects.toThrow('User "jane" cannot list resource "pods"');
  client.close();
});

test('the client signer refuses server usages', async () => {
  const { conditions, certificate } = await approved('server', ['server auth']);
  expect(certificate).toBeUndefined();
  const message = 'invalid usage for client certificate: server auth';
  expect(conditions[1]).toMatchObject({ type: 'Failed', reason: 'SignerValidationFailure', message });
  const lacking = await approved('no-usage', ['digital signature']);
  expect(lacking.conditions[1].message).toBe('missing required usage for client certificate: client auth');
});

test('no certificate is issued for a key that the requester does not hold', () => {
  const issuer = makeCertificate({ isCa: true });
  const another = generateKeyPairSync('ec', { namedCurve: 'P-256' }).publicKey;
  const spec = { issuer, notBefore: 0, notAfter: 1 };
  expect(() => signRequest(certificateRequest(undefined, another), spec)).toThrow(
    'unable to verify certificate request signature',
  );
  expect(() => signRequest('x', spec)).toThrow('PEM block type must be CERTIFICATE REQUEST');
});
