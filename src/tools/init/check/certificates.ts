import type { Expiry } from '../expiry.js';
import { clientCertificates, earliest, expiriesOf, expiryText } from '../expiry.js';
import type { Folder } from '../folder.js';
import { memberFolder } from '../folder.js';
import { certificatesIn } from '../pem.js';
import type { Finding } from './finding.js';
import { failed, orOk, unknown } from './finding.js';
import type { Observation } from './observe.js';
import { samplesOf } from './observe.js';

const METRIC = 'keel_certificate_expiration_timestamp_seconds';
const FILES = ['server.crt', 'peer.crt', 'ca.crt', 'peer-ca.crt'];
/** The members begin to warn at the same time. */
const WARNING_MS = 30 * 24 * 3_600_000;

/** `expiry` is the earliest one, and is undefined unless all members have reported theirs. */
export function checkCertificates(
  folder: Folder,
  observed: readonly Observation[],
): { findings: Finding[]; expiry: Expiry | undefined } {
  const ofMembers = observed.map((member) =>
    samplesOf(member, METRIC).map(({ labels, value }) => ({ file: `${member.name}:${labels.file}`, at: value * 1000 })),
  );
  const expiry = earliest([...ofMembers.flat(), ...expiriesOf(folder, clientCertificates(folder))]);
  const problems = observed.flatMap((member) => differencesOf(folder, member));
  if (expiry === undefined) return { findings: problems, expiry };
  if (expiry.at - Date.now() < WARNING_MS) problems.push(failed(expiryText(expiry)));
  const isComplete = ofMembers.every(({ length }) => length > 0);
  return { findings: orOk(problems, expiryText(expiry)), expiry: isComplete ? expiry : undefined };
}

function differencesOf(folder: Folder, member: Observation): Finding[] {
  const { name, metrics } = member;
  if (metrics instanceof Error) return [unknown(`The certificates of ${name} were not seen: ${metrics.message}`)];
  const reported = samplesOf(member, METRIC).map(({ labels }) => labels);
  return FILES.flatMap((file) => {
    const path = `${memberFolder(name)}/${file}`;
    const wanted = certificatesIn(folder.read(path)).map(({ serialNumber }) => serialNumber);
    const actual = reported.filter((labels) => labels.file?.endsWith(`/${file}`)).map(({ serial = '' }) => serial);
    if (wanted.length === 0) return [unknown(`${path} is missing, or has no certificate.`)];
    if (actual.length === 0) return [unknown(`${name} reports no file with the name ${file}.`)];
    // A member goes on serving its previous certificate if the new one does not fit its key.
    if (file === 'server.crt') actual.push(metrics.serial);
    if (canonical(actual) === canonical(wanted)) return [];
    return [
      failed(
        `${name} does not use ${path}. Install it with "install.sh --renew", unless the machine's file is the newer one.`,
      ),
    ];
  });
}

function canonical(serials: readonly string[]): string {
  return [...new Set(serials.map((serial) => serial.toLowerCase().replace(/^0+/, '')))].sort().join();
}
