/**
 * Replaces both CAs in three rounds. Within a round, a machine that has its new files and one that lacks them still trust each other.
 *
 *   round   trusted      signs
 *   1       old, new     old      the new keys wait in operator/new-*.key
 *   2       new, old     new      all certificates and their keys are replaced
 *   3       new          new
 */
import { randomBytes } from 'node:crypto';
import type { CaName } from './certificates.js';
import { CA_NAMES, makeCa } from './certificates.js';
import type { CaChange, Cluster, Round } from './cluster.js';
import type { Folder } from './folder.js';
import { memberFolder, OPERATOR, userFolder } from './folder.js';
import { InitError } from './init-error.js';
import { certificatesIn, isPair } from './pem.js';

/** Returns the state after `round`, which must be the next round or a repeat of the last one. */
export function caChangeAfter(folder: Folder, last: CaChange | undefined, round: Round): CaChange {
  if (round === last?.round) return last;
  const next = ((last?.round ?? 0) % 3) + 1;
  if (round !== next) throw new InitError(`round ${round} cannot come now; the next is --replace-ca ${next}`);
  if (last === undefined || round === 1) return { round, recovers: folder.hasLostOperator };
  // Round 1 writes the waiting keys, and the last act of round 2 is to delete them.
  if (CA_NAMES.some((ca) => folder.has(waitingKeyOf(ca)) !== (last.round === 1))) {
    throw new InitError(`round ${last.round} is not complete in this directory; repeat --replace-ca ${last.round}`);
  }
  return { ...last, round };
}

export function planCas(folder: Folder, cluster: Cluster, round: Round): void {
  for (const ca of CA_NAMES) {
    const path = `${OPERATOR}/${ca}`;
    const before = certificatesIn(folder.read(`${path}.crt`)).map(String);
    const { key, cert } = newCa(folder, cluster, ca, round);
    const old = round === 3 ? [] : before.filter((other) => other !== cert);
    // Without the old key, the new CA signs at once, since root's certificate may be lost too.
    const signs = round > 1 || (folder.read(`${path}.key`) ?? key) === key;
    const trusted = signs ? [cert, ...old] : [...old, cert];
    if (round === 1) folder.putSecret(waitingKeyOf(ca), key);
    else folder.remove(waitingKeyOf(ca));
    if (signs) folder.putSecret(`${path}.key`, key);

    for (const copy of copiesOf(folder, cluster, ca)) {
      // A CA that the operator has added to a copy stays.
      const kept = certificatesIn(folder.read(copy)).filter(
        (other) => round < 3 || !(before.includes(String(other)) || other.subject.startsWith(`CN=${cluster.token} `)),
      );
      folder.put(copy, [...new Set([...trusted, ...kept.map(String)])].join(''));
    }
    // This comes last, so that a repeat of an interrupted run still knows the old CAs.
    folder.put(`${path}.crt`, trusted.join(''));
  }
}

function newCa(folder: Folder, { token }: Cluster, ca: CaName, round: Round): { key: string; cert: string } {
  const key = folder.read(waitingKeyOf(ca)) ?? (round === 1 ? null : folder.read(`${OPERATOR}/${ca}.key`));
  for (const cert of certificatesIn(folder.read(`${OPERATOR}/${ca}.crt`)).map(String)) {
    if (key !== null && isPair({ key, cert })) return { key, cert };
  }
  if (round > 1)
    throw new InitError(`${folder.pathOf(OPERATOR)} lacks the key or the certificate of the new ${ca}. Put it back`);
  // Some TLS libraries try only the first CA with a given name.
  return makeCa(`${token} ${ca} ${randomBytes(4).toString('hex')}`);
}

function waitingKeyOf(ca: CaName): string {
  return `${OPERATOR}/new-${ca}.key`;
}

/** Lists the copies of a CA's file in the folders of members and users. */
export function copiesOf(folder: Folder, { members, removed }: Cluster, ca: CaName): string[] {
  const dirs = [...members, ...removed].map(({ name }) => memberFolder(name));
  if (ca === 'ca') dirs.push(...folder.users().map(userFolder));
  return dirs.map((dir) => `${dir}/${ca}.crt`);
}
