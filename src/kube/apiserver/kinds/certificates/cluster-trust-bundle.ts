import type { ClusterTrustBundle } from '../../../api/api-types.js';
import { NAME, NONE, text } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';
import { readCertificates } from './pem-certificates.js';
import { checkBundleName, GROUP, validateSigner } from './signer.js';

const BUNDLE_BYTES_MAX = 1024 * 1024;
const OMITTED = '<value omitted>';

function validateAnchors(bundle: Field<string>): void {
  if (Buffer.byteLength(bundle.value) > BUNDLE_BYTES_MAX) return bundle.tooLong(BUNDLE_BYTES_MAX);
  const anchors = readCertificates(bundle.value);
  if (typeof anchors === 'string') return bundle.invalid(anchors, OMITTED);
  const seen = new Set<string>();
  for (const [i, { ca, fingerprint256 }] of anchors.entries()) {
    if (!ca) bundle.invalid(`entry ${i} does not have the CA bit set`, OMITTED);
    else if (seen.has(fingerprint256)) bundle.invalid(`entry ${i} is a duplicate trust anchor`, OMITTED);
    seen.add(fingerprint256);
  }
}

export const clusterTrustBundleKind = defineKind<ClusterTrustBundle>({
  group: GROUP,
  kind: 'ClusterTrustBundle',
  namespaced: false,
  nameRule: 'path-segment',
  allowUnconditionalUpdate: false,
  validate(bundle) {
    const [metadata, spec] = [bundle.at('metadata'), bundle.at('spec')];
    const { signerName = '' } = spec.value;
    metadata.at('generateName').optional((prefix) => checkBundleName(prefix, signerName, true));
    metadata.at('name').optional((name) => checkBundleName(name, signerName));
    if (signerName) validateSigner(spec.at('signerName').with(signerName));
    validateAnchors(spec.at('trustBundle'));
  },
  validateUpdate: (bundle, old) => bundle.at('spec').at('signerName').unchanged(old.spec.signerName),
  fieldSelectors: { 'spec.signerName': ({ spec }) => spec.signerName ?? '' },
  columns: [NAME, text('SignerName', 'Signer whose CAs these are.', ({ spec }) => spec.signerName || NONE)],
});
