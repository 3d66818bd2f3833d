/** A kubelet's request for the certificate of a pod. Keel has no signer for these requests. */
import type { KeyObject } from 'node:crypto';
import { createPublicKey } from 'node:crypto';
import { parseCertificateRequest } from '../../../../base/pki/certificate-request.js';
import type {
  PodCertificateRequestSpec,
  PodCertificateRequestStatus,
  PodCertificateRequest as Request,
} from '../../../api/api-types.js';
import { equalJson } from '../../../api/json-value.js';
import { checkDnsSubdomain } from '../../../api/names.js';
import { labelsText, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { validateConditions } from '../field-rules.js';
import { readCertificates } from './pem-certificates.js';
import { GROUP, LIFETIME_MIN, lifetimeMax, validateSigner, validateUserAnnotations } from './signer.js';

const DECISIONS = ['Issued', 'Denied', 'Failed'];
const UID_BYTES_MAX = 128;
const STUB_BYTES_MAX = 10 * 1024;
const CHAIN_BYTES_MAX = 100 * 1024;
const MINUTE_MS = 60_000;

const decisionOf = ({ status }: Request) => status.conditions?.findLast(({ type }) => DECISIONS.includes(type))?.type;

/** @returns undefined if the stub is no PKCS #10 request that is signed with its own key */
function keyOf({ stubPKCS10Request: stub }: PodCertificateRequestSpec): KeyObject | undefined {
  try {
    const { publicKey } = parseCertificateRequest(
      `-----BEGIN CERTIFICATE REQUEST-----\n${stub}\n-----END CERTIFICATE REQUEST-----`,
    );
    return createPublicKey({ key: publicKey, format: 'der', type: 'spki' });
  } catch {
    return undefined;
  }
}

function isAllowedKey({ asymmetricKeyType: type, asymmetricKeyDetails: details }: KeyObject): boolean {
  if (type === 'rsa') return [3072, 4096].includes(details?.modulusLength ?? 0);
  return type === 'ed25519' || ['prime256v1', 'secp384r1', 'secp521r1'].includes(details?.namedCurve ?? '');
}

function validateSpec(spec: Field<PodCertificateRequestSpec>): void {
  validateSigner(spec.at('signerName'));
  validateUserAnnotations(spec.at('unverifiedUserAnnotations'));
  for (const name of ['pod', 'serviceAccount', 'node'] as const) {
    const uid = spec.at(`${name}UID`);
    spec.at(`${name}Name`).matches(checkDnsSubdomain);
    if (!uid.value) uid.invalid('must not be empty');
    if (Buffer.byteLength(uid.value) > UID_BYTES_MAX) uid.tooLong(UID_BYTES_MAX);
  }
  spec.at('maxExpirationSeconds').inRange(LIFETIME_MIN, lifetimeMax(spec.value.signerName));
  const stub = spec.at('stubPKCS10Request');
  if (!stub.value) return spec.invalidAsIs('stubPKCS10Request must be set');
  if (Buffer.byteLength(stub.value, 'base64') > STUB_BYTES_MAX) return stub.tooLong(STUB_BYTES_MAX);
  const key = keyOf(spec.value);
  if (key === undefined) stub.invalidAsIs('must be a valid PKCS#10 CSR');
  else if (!isAllowedKey(key))
    stub.invalidAsIs('the key must be Ed25519, ECDSA on P256, P384 or P521, or RSA of 3072 or 4096 bits');
}

function validateStatus(request: Field<Request>, old: Request): void {
  const status = request.at('status');
  if (equalJson(status.value, old.status)) return;
  const { errorCount } = status;
  for (const [i, { type, status: truth }] of (status.value.conditions ?? []).entries()) {
    // Kubernetes writes a dot before the index here.
    const at = (name: string, value: string) => status.with(value).as(`status.conditions.[${i}].${name}`);
    at('type', type).oneOf(DECISIONS);
    if (!DECISIONS.includes(type)) continue;
    if (i > 0) at('type', type).invalid('There may be at most one condition with type "Issued", "Denied", or "Failed"');
    at('status', truth).oneOf(['True']);
  }
  validateConditions(status.at('conditions'));
  if (status.errorCount > errorCount) return;
  const decision = decisionOf(request.value);
  if (decisionOf(old)) status.invalidAsIs('immutable after PodCertificateRequest is issued, denied, or failed');
  else if (!decision) status.invalidAsIs('status is immutable unless transitioning to "Issued", "Denied", or "Failed"');
  else if (decision === 'Issued') validateIssued(status, old.spec);
  else if (Object.keys(status.value).length > 1) {
    status.invalidAsIs('non-condition status fields must be empty when denying or failing the PodCertificateRequest');
  }
}

function validateIssued(status: Field<PodCertificateRequestStatus>, spec: PodCertificateRequestSpec): void {
  const chain = status.at('certificateChain').with(status.value.certificateChain ?? '');
  if (Buffer.byteLength(chain.value) > CHAIN_BYTES_MAX) return chain.tooLong(CHAIN_BYTES_MAX);
  const certificates = readCertificates(chain.value);
  if (typeof certificates === 'string') return chain.invalid(certificates);
  const leaf = certificates[0]!;
  if (!keyOf(spec)?.equals(leaf.publicKey))
    return chain.invalid('leaf certificate was not issued to the requested public key');
  const times = [status.at('notBefore'), status.at('notAfter'), status.at('beginRefreshAt')] as const;
  for (const time of times) time.mandatory();
  if (times.some(({ value }) => !value)) return;
  const [notBefore, notAfter, refresh] = times;
  const msOf = ({ value }: (typeof times)[number]) => Date.parse(value ?? '');
  const [from, to] = [Date.parse(leaf.validFrom), Date.parse(leaf.validTo)];
  if (msOf(notBefore) !== from) notBefore.invalid('must be set to the NotBefore time encoded in the leaf certificate');
  else if (Math.abs(from - Date.now()) >= 5 * MINUTE_MS)
    notBefore.invalid("must be set to within 5 minutes of the server's time");
  else if (msOf(notAfter) !== to) notAfter.invalid('must be set to the NotAfter time encoded in the leaf certificate');
  else if (to - from < LIFETIME_MIN * 1000 || to - from > spec.maxExpirationSeconds! * 1000) {
    chain.invalidAsIs('leaf certificate lifetime must be between 1 hour and spec.maxExpirationSeconds');
  } else if (msOf(refresh) < from + 10 * MINUTE_MS || msOf(refresh) > to - 10 * MINUTE_MS) {
    refresh.invalid('must be at least 10 minutes after status.notBefore, and 10 minutes before status.notAfter');
  }
}

export const podCertificateRequestKind = defineKind<Request>({
  group: GROUP,
  kind: 'PodCertificateRequest',
  allowUnconditionalUpdate: false,
  validateCreate: (request) => validateSpec(request.at('spec')),
  validateUpdate: (request, old) => request.at('spec').unchanged(old.spec),
  validateStatusUpdate: validateStatus,
  fieldSelectors: {
    'spec.signerName': ({ spec }) => spec.signerName,
    'spec.podName': ({ spec }) => spec.podName,
    'spec.nodeName': ({ spec }) => spec.nodeName,
  },
  columns: [
    NAME,
    text('PodName', 'Pod that is to get the certificate.', ({ spec }) => spec.podName),
    text('ServiceAccountName', 'Service account of the pod.', ({ spec }) => spec.serviceAccountName),
    text('NodeName', 'Node of the pod.', ({ spec }) => spec.nodeName),
    text('SignerName', 'Who is to sign it.', ({ spec }) => spec.signerName),
    text('State', 'What the signer has decided.', (request) => decisionOf(request) ?? 'Pending'),
    text('UnverifiedUserAnnotations', 'What the pod tells the signer.', ({ spec }) =>
      labelsText(spec.unverifiedUserAnnotations),
    ),
  ],
});
