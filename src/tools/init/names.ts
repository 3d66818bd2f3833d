/**
 * Checks the names, hosts and URLs that the operator gives. A name or host that passes has no character that means anything to a
 * shell, in a path or in `initial-cluster`.
 */
import { isIP } from 'node:net';
import { backupUrlError } from '../../base/store/backup-url.js';
import { canonicalHost, isEveryAddress } from '../../base/util/net/addresses.js';
import { InitError } from './init-error.js';

export interface Machine {
  readonly name: string;
  /** A DNS name in lower case, or an IP address in its shortest form and without brackets. */
  readonly host: string;
}

/** A common name has at most 64 characters (RFC 5280), and that of a member also has the word "member". */
const MEMBER_NAME = /^[a-z\d][\w.-]{0,49}$/i;
const USER_NAME = /^[a-z\d][\w.@-]{0,63}$/i;
const DNS_LABEL = /^[a-z\d](?:[a-z\d-]{0,61}[a-z\d])?$/;
const DNS_NAME_LENGTH_MAX = 253;
/** Resolvers read a name that ends so as an IPv4 address, as in `10.1` or `0x7f.1`. */
const ENDS_IN_NUMBER = /(?:^|\.)(?:\d+|0x[\da-f]*)$/;
const MULTICAST_OR_BROADCAST = /^(?:22[4-9]\.|23\d\.|255\.255\.255\.255|ff[\da-f]{2}:)/;
const LINK_LOCAL_V6 = /^fe[89ab][\da-f]:/;

export function hasControlCharacter(text: string): boolean {
  return /\p{Cc}/u.test(text);
}

/** Reads an argument such as `a=10.0.0.1`. */
export function parseMachine(word: string): Machine {
  const equals = word.indexOf('=');
  if (equals < 0) throw new InitError(`${JSON.stringify(word)} is not NAME=HOST, such as a=10.0.0.1`);
  const name = word.slice(0, equals);
  if (!MEMBER_NAME.test(name)) {
    throw new InitError(
      `${JSON.stringify(name)} cannot be a member's name: use up to 50 letters, digits, ".", "_" and "-", and begin with a letter or digit`,
    );
  }
  const given = word.slice(equals + 1);
  const host = canonicalHost(given).replace(/\.$/, '');
  const flaw = flawOfHost(host);
  if (flaw !== null) throw new InitError(`the host of ${name}, ${JSON.stringify(given)}, ${flaw}`);
  return { name, host };
}

function flawOfHost(host: string): string | null {
  if (host === '') return 'is empty';
  if (host.includes('://')) return 'is a URL: give only its DNS name or IP address';
  if (/^(?:[^:]+|\[.*\]):\d+$/.test(host)) return 'has a port: leave it out, since members use 2379 and 2380';
  if (isIP(host) !== 0) return flawOfAddress(host);
  if (/[^\0-\x7f]/.test(host)) return 'is not ASCII: write an international name in its xn-- form';
  const isDnsName = host.length <= DNS_NAME_LENGTH_MAX && host.split('.').every((label) => DNS_LABEL.test(label));
  return isDnsName && !ENDS_IN_NUMBER.test(host) ? null : 'is neither a DNS name nor an IP address';
}

function flawOfAddress(address: string): string | null {
  if (isEveryAddress(address) || MULTICAST_OR_BROADCAST.test(address)) {
    return 'is not the address of one machine: give the address at which the other members reach it';
  }
  if (address.includes('%') || LINK_LOCAL_V6.test(address)) {
    return 'needs a zone, which a certificate cannot have: give another address of the machine';
  }
  return null;
}

export function checkUserName(name: string): void {
  if (name === 'root') throw new InitError("root has a certificate already, in the operator's directory");
  if (USER_NAME.test(name)) return;
  throw new InitError(
    `${JSON.stringify(name)} cannot be a user's name: use up to 64 letters, digits, ".", "_", "@" and "-", and begin with a letter or digit`,
  );
}

export function checkBackupUrl(url: string): void {
  const flaw = hasControlCharacter(url) ? 'must not have control characters' : backupUrlError(url);
  if (flaw !== null) throw new InitError(`--backup-url ${flaw}`);
  let path: string | null;
  try {
    path = backupPathOf(url);
  } catch {
    throw new InitError('--backup-url has % escapes that are not UTF-8');
  }
  // The versions of systemd disagree on how a path with these is written.
  if (path !== null && (hasControlCharacter(path) || /["\\]/.test(path))) {
    throw new InitError('--backup-url must not have control characters, double quotes or backslashes in its path');
  }
  if (path === '/') throw new InitError('--backup-url must name a directory of its own, not /');
}

/** @returns the directory of a `file://` URL on a member's machine; null for S3, or without a backup */
export function backupPathOf(url: string | undefined): string | null {
  if (url === undefined || !url.startsWith('file:')) return null;
  return decodeURIComponent(new URL(url).pathname).replace(/(?<=.)\/+$/, '');
}
