/** Static tokens of a CSV file with lines `token,user,uid,"group1,group2"`, read once. */
import { createHash } from 'node:crypto';
import type { UserInfo } from '../../api/request.js';
import type { TokenAuthenticator } from './bearer.js';

export class TokenFileError extends Error {
  override readonly name = 'TokenFileError';
  readonly code = 'ERR_TOKEN_FILE';
}

/**
 * @param name name of the file, for messages
 * @param valid audiences that the tokens are valid for; absent: any
 * @throws TokenFileError
 */
export function tokenFile(text: string, name = 'token file', valid?: readonly string[]): TokenAuthenticator {
  /** Keyed by the token's digest, so that the time of a lookup reveals nothing about tokens. */
  const users = new Map<string, UserInfo>();
  for (const [index, record] of parseCsv(text, name).entries()) {
    if (record.length < 3) {
      throw new TokenFileError(
        `${name} must have at least 3 columns (token, user name, user uid), found ${record.length} in record ${index + 1}; commas separate them`,
      );
    }
    const [token = '', username = '', uid = '', groups = ''] = record.map((field) => field.trim());
    if (token === '') continue;
    if (username === '') throw new TokenFileError(`${name}: record ${index + 1} has no user name`);
    const list = groups === '' ? [] : groups.split(',').map((group) => group.trim());
    users.set(digest(token), { username, uid, groups: list, extra: {} });
  }
  return async (token, audiences) => {
    const user = users.get(digest(token));
    if (user === undefined) return null;
    const good = audiences.filter((audience) => valid?.includes(audience) ?? true);
    return good.length === 0 && audiences.length > 0 ? null : { user, audiences: good };
  };
}

function digest(token: string): string {
  return createHash('sha256').update(token).digest('base64');
}

/** Parses CSV (RFC 4180), one record per line. Empty lines and lines that begin with # are skipped. */
function parseCsv(text: string, name: string): string[][] {
  const records: string[][] = [];
  for (const line of text.split(/\r?\n/)) {
    if (line.trim() === '' || line.startsWith('#')) continue;
    const fields: string[] = [];
    let at = 0;
    while (at <= line.length) {
      const field = /^\s*"((?:[^"]|"")*)"\s*(?:,|$)/.exec(line.slice(at)) ?? /^([^",]*)(?:,|$)/.exec(line.slice(at));
      if (field === null) throw new TokenFileError(`${name}: a quote out of place in ${fields.length + 1}. field`);
      fields.push(field[1]!.replaceAll('""', '"'));
      at += field[0].length;
      if (!field[0].endsWith(',')) break;
      if (at === line.length) {
        fields.push('');
        break;
      }
    }
    records.push(fields);
  }
  return records;
}
