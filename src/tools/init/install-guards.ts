/**
 * Keeps an older copy of the folder from setting a machine back. The folder remembers a digest of each list of members and each CA file
 * that it has had, and install.sh replaces only those. A copy is therefore usable again once the changes that it lacks are repeated.
 */
import { createHash } from 'node:crypto';
import type { Cluster, Member } from './cluster.js';
import { earliest, expiriesOf, memberCertificates } from './expiry.js';
import type { Folder } from './folder.js';
import { memberFolder, OPERATOR } from './folder.js';
import { issuerOf } from './pem.js';

const DIGEST_LENGTH = 16;

/** Ignores comments and the order of lines, as `is_known` in the shell does. */
export function digestOf(text: string): string {
  const lines = text.replaceAll('\r', '').match(/^[^#\n].*/gm) ?? [];
  return createHash('sha256')
    .update(`${lines.toSorted().join('\n')}\n`)
    .digest('hex')
    .slice(0, DIGEST_LENGTH);
}

/** Returns the shell functions `is_known`, `check_list` and `check_certificates`. They change nothing. */
export function guardsInShell(folder: Folder, { knownFiles = [] }: Cluster, { name }: Member): string {
  const expiry = earliest(expiriesOf(folder, memberCertificates(name)));
  const issuer = issuerOf(folder.read(`${memberFolder(name)}/peer.crt`), folder.read(`${OPERATOR}/peer-ca.crt`));
  // The last full line of a certificate has a part of its signature. Without an issuer, the empty pattern matches any file.
  const lineOfIssuer =
    issuer
      ?.toString()
      .match(/^.{64}$/gm)
      ?.at(-1) ?? '';
  return `entries() { tr -d '\\r' <"$1" | grep '^[^#]' | LC_ALL=C sort; }
digest() { entries "$1" | sha256sum | cut -c1-${DIGEST_LENGTH}; }
# is_known FILE: the machine lacks the file, or has a version that the operator's directory has had.
is_known() {
  [ ! -e /etc/keel/$1 ] || echo "$(digest $1) ${knownFiles.join(' ')}" | grep -q "$(digest /etc/keel/$1)"
}
check_list() {
  # The list of a removed member no longer matters.
  if is_known members || ! grep -q '^${name}=' /etc/keel/members; then return; fi
  fail "this machine has a list of members that the directory has never had, so the directory may be an older copy:
$(entries /etc/keel/members)
Repeat the missing changes with keel init. If the directory is right, delete /etc/keel/members, and run this script again."
}
check_certificates() {
  # Certificates that the operator has put into the directory since keel init ran are the operator's choice.
  [ "$(digest peer.crt)" = ${digestOf(folder.read(`${memberFolder(name)}/peer.crt`) ?? '')} ] || return 0
  if cmp -s peer.crt /etc/keel/peer.crt; then return; fi
  [ "$(date +%s)" -lt ${(expiry?.at ?? 0) / 1000} ] || fail 'the certificates in this directory have expired; run keel init with --renew'
  # A full installation may skip rounds, for a machine that was away while the CAs were replaced.
  if [ $# = 0 ] && is_known peer-ca.crt; then return; fi
  grep -qF '${lineOfIssuer}' /etc/keel/peer-ca.crt ||
    fail 'this machine does not trust the CA of these certificates: the directory is an older copy, or round 1 of --replace-ca was skipped. See "Changing the CAs" in docs/store/deployment.md'
}
`;
}
