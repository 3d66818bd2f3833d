/** When the folder's certificates expire. The dates always come from the certificates themselves. */
import type { Cluster } from './cluster.js';
import type { Folder } from './folder.js';
import { memberFolder, OPERATOR, userFolder } from './folder.js';
import { certificatesIn } from './pem.js';

export interface Expiry {
  readonly file: string;
  /** In Unix ms. */
  readonly at: number;
}

/** Returns the expiry of the first certificate in each file that has one. */
export function expiriesOf(folder: Folder, files: readonly string[]): Expiry[] {
  return files.flatMap((file) => {
    const [first] = certificatesIn(folder.read(file));
    return first === undefined ? [] : [{ file, at: Date.parse(first.validTo) }];
  });
}

export function memberCertificates(name: string): string[] {
  return ['server.crt', 'peer.crt'].map((file) => `${memberFolder(name)}/${file}`);
}

export function clientCertificates(folder: Folder): string[] {
  const ofUsers = folder.users().flatMap((user) => [`${userFolder(user)}/client.crt`, `${userFolder(user)}/http.crt`]);
  return [`${OPERATOR}/root.crt`, ...ofUsers];
}

export function earliestInFolder(folder: Folder, { members }: Cluster): Expiry | undefined {
  const ofMembers = members.flatMap(({ name }) => memberCertificates(name));
  const cas = [`${OPERATOR}/ca.crt`, `${OPERATOR}/peer-ca.crt`];
  return earliest(expiriesOf(folder, [...cas, ...ofMembers, ...clientCertificates(folder)]));
}

/** A certificate never outlives its CA. If both expire together, the CA is returned, because a renewal would not help. */
export function earliest(expiries: readonly Expiry[]): Expiry | undefined {
  return expiries.toSorted((a, b) => a.at - b.at || Number(isOfCa(b)) - Number(isOfCa(a)))[0];
}

function isOfCa({ file }: Expiry): boolean {
  return file.endsWith('ca.crt');
}

export function expiryText(expiry: Expiry): string {
  const day = new Date(expiry.at).toISOString().slice(0, 10);
  const remedy = `keel init again with ${isOfCa(expiry) ? '--replace-ca 1' : '--renew'}`;
  if (expiry.at <= Date.now()) return `${expiry.file} has expired on ${day}. Run ${remedy}.`;
  return `The first certificate to expire is ${expiry.file}, on ${day}. Before that day, run ${remedy}.`;
}
