/** Validates the sources of projected volumes that hold trusted CAs, or a certificate of the pod. */
import type { ClusterTrustBundleProjection, PodCertificateProjection } from '../../../../api/api-types.js';
import { validateLabelSelector } from '../../../../api/selectors/label-selector.js';
import {
  checkBundleName,
  LIFETIME_MIN,
  lifetimeMax,
  validateSigner,
  validateUserAnnotations,
} from '../../certificates/signer.js';
import type { Field } from '../../field.js';
import { checkFilePath } from '../../local-path.js';

const KEY_TYPES = ['RSA3072', 'RSA4096', 'ECDSAP256', 'ECDSAP384', 'ECDSAP521', 'ED25519'];
export const CERTIFICATE_PATHS = ['credentialBundlePath', 'keyPath', 'certificateChainPath'] as const;

export function validateBundleProjection(source: Field<ClusterTrustBundleProjection>): void {
  const { name, signerName, labelSelector } = source.value;
  if (name !== undefined && signerName !== undefined) source.invalid('only one of name and signerName may be used');
  else if (name !== undefined) {
    const signer = name.split(':').slice(0, -1).join('/');
    source.at('name').mandatory(undefined, 'must be a valid object name');
    for (const why of checkBundleName(name, signer))
      source.at('name').invalid(`not a valid clustertrustbundlename: ${why}`);
    if (labelSelector) source.at('labelSelector').invalid('labelSelector must be unset if name is specified');
  } else if (signerName !== undefined) {
    validateSigner(source.at('signerName').with(signerName));
    source.at('labelSelector').run(validateLabelSelector);
  } else source.required('either name or signerName must be specified');
  source.at('path').mandatory(checkFilePath);
}

export function validateCertificateProjection(source: Field<PodCertificateProjection>): void {
  const { signerName = '', keyType = '', maxExpirationSeconds: seconds = LIFETIME_MIN } = source.value;
  validateSigner(source.at('signerName').with(signerName));
  validateUserAnnotations(source.at('userAnnotations'));
  source.at('keyType').with(keyType).oneOf(KEY_TYPES);
  const bound = seconds < LIFETIME_MIN ? `>= ${LIFETIME_MIN}` : `<= ${lifetimeMax(signerName)}`;
  if (seconds < LIFETIME_MIN || seconds > lifetimeMax(signerName)) {
    source.at('maxExpirationSeconds').invalid(`if provided, maxExpirationSeconds must be ${bound}`);
  }
  for (const name of CERTIFICATE_PATHS) source.at(name).optional(checkFilePath);
  if (CERTIFICATE_PATHS.some((name) => source.value[name])) return;
  source.required('specify at least one of credentialBundlePath, keyPath, and certificateChainPath');
}
