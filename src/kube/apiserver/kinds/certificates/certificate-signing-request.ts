import type { CertificateRequest } from '../../../../base/pki/certificate-request.js';
import { parseCertificateRequest } from '../../../../base/pki/certificate-request.js';
import { humanDuration } from '../../../api/age.js';
import type { CertificateSigningRequest } from '../../../api/api-types.js';
import { AGE, NAME, NONE, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { readCertificates } from './pem-certificates.js';
import { GROUP, validateSigner } from './signer.js';

const SECONDS_MIN = 600;
const DECISIONS = ['Approved', 'Denied', 'Failed'];
const STATUSES = ['False', 'True', 'Unknown'];
/** Only allowed in an older version of the API. */
const LEGACY_SIGNER = 'kubernetes.io/legacy-unknown';
const USAGES = [
  'any',
  'cert sign',
  'client auth',
  'code signing',
  'content commitment',
  'crl sign',
  'data encipherment',
  'decipher only',
  'digital signature',
  'email protection',
  'encipher only',
  'ipsec end system',
  'ipsec tunnel',
  'ipsec user',
  'key agreement',
  'key encipherment',
  'microsoft sgc',
  'netscape sgc',
  'ocsp signing',
  's/mime',
  'server auth',
  'signing',
  'timestamping',
];

/** Parses the PKCS #10 request in the spec. @throws Error if it is invalid */
export function certificateRequestOf({ spec }: CertificateSigningRequest): CertificateRequest {
  return parseCertificateRequest(Buffer.from(spec.request ?? '', 'base64').toString('latin1'));
}

function validateConditions(request: Field<CertificateSigningRequest>): void {
  const conditions = request.at('status').at('conditions');
  const seen = new Set();
  for (const condition of conditions.items()) {
    const { type } = condition.value;
    condition.at('type').mandatory();
    condition.at('status').mandatoryOneOf(DECISIONS.includes(type) ? ['True'] : STATUSES);
    condition.at('type').once(seen);
  }
  if (seen.has('Approved') && seen.has('Denied')) {
    conditions.invalid('Approved and Denied conditions are mutually exclusive', 'Denied');
  }
}

function hasCondition({ status }: CertificateSigningRequest, type: string): boolean {
  return status.conditions?.some((condition) => condition.type === type) === true;
}

/** Approvals and denials cannot be removed. */
function validateDecisions(request: Field<CertificateSigningRequest>, old: CertificateSigningRequest): void {
  for (const type of DECISIONS) {
    if (!hasCondition(old, type) || hasCondition(request.value, type)) continue;
    request.at('status').at('conditions').forbidden(`updates may not remove a condition of type "${type}"`);
  }
}

/** `Approved,Issued`, or `Pending` without a decision. */
function conditionText(request: CertificateSigningRequest): string {
  const words = DECISIONS.filter((type) => hasCondition(request, type));
  return [...(words.length === 0 ? ['Pending'] : words), ...(request.status.certificate ? ['Issued'] : [])].join(',');
}

export const certificateSigningRequestKind = defineKind<CertificateSigningRequest>({
  group: GROUP,
  kind: 'CertificateSigningRequest',
  shortNames: ['csr'],
  namespaced: false,
  nameRule: 'path-segment',
  subresources: [{ name: 'approval', verbs: ['get', 'patch', 'update'] }],
  // The spec is immutable. Admission has set the user's name in it.
  prepareForUpdate(request, old) {
    request.spec = old.spec;
  },
  prepareForStatusUpdate(request, old, now) {
    for (const condition of request.status.conditions ?? []) {
      const { type, status } = condition;
      const former = old.status.conditions?.find((c) => c.type === type && c.status === status);
      condition.lastUpdateTime ||= now;
      condition.lastTransitionTime ||= former?.lastTransitionTime || now;
    }
  },
  validate(request) {
    const spec = request.at('spec');
    const signer = spec.at('signerName');
    if (signer.value === LEGACY_SIGNER) signer.invalid('the legacy signerName is not allowed via this API version');
    validateSigner(signer);
    spec.at('usages').notEmpty();
    const seen = new Set();
    for (const usage of spec.at('usages').items()) {
      usage.oneOf(USAGES);
      usage.once(seen);
    }
    const seconds = spec.at('expirationSeconds');
    if (seconds.value !== undefined && seconds.value < SECONDS_MIN) {
      seconds.invalid('may not specify a duration less than 600 seconds (10 minutes)');
    }
    validateConditions(request);
  },
  // Checked on create only: the spec is immutable, and objects accepted earlier stay valid.
  validateCreate(request) {
    try {
      certificateRequestOf(request.value);
    } catch (err) {
      const spec = request.at('spec');
      spec.at('request').invalid((err as Error).message, spec.value.request ?? '');
    }
  },
  validatePartUpdate: validateDecisions,
  validateStatusUpdate(request, old) {
    const status = request.at('status');
    validateConditions(request);
    validateDecisions(request, old);
    for (const type of ['Approved', 'Denied']) {
      if (!hasCondition(request.value, type) || hasCondition(old, type)) continue;
      status.at('conditions').forbidden(`updates may not add a condition of type "${type}"`);
    }
    const certificate = status.at('certificate');
    const { value = '' } = certificate;
    if (value === (old.status.certificate ?? '')) return;
    if (old.status.certificate) certificate.forbidden('updates may not modify existing certificate content');
    const fault = value ? readCertificates(Buffer.from(value, 'base64').toString('latin1')) : [];
    if (typeof fault === 'string') certificate.invalid(fault, '<certificate data>');
  },
  fieldSelectors: { 'spec.signerName': ({ spec }) => spec.signerName },
  columns: [
    NAME,
    AGE,
    text('SignerName', 'Who is to sign it.', ({ spec }) => spec.signerName),
    text('Requestor', 'Who asks.', ({ spec }) => spec.username ?? ''),
    text('RequestedDuration', 'How long it should hold.', ({ spec: { expirationSeconds: seconds } }) => {
      return seconds === undefined ? NONE : humanDuration(seconds * 1000);
    }),
    text('Condition', 'What has become of it.', conditionText),
  ],
});
