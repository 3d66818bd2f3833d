import type { MessageType } from './codec.js';
import { bool, define, int, key, list, message, packed, string, uid } from './codec.js';
import { ResponseHeader } from './response-header.js';

export const TopRequest = define('keelpb.TopRequest', { limit: int(1), sort: string(2) });
export type TopRequest = MessageType<typeof TopRequest>;

export const TopRow = define('keelpb.TopRow', {
  name: key(1),
  load: int(2),
  calls: int(3),
  bytesIn: int(4),
  bytesOut: int(5),
  keysRead: int(6),
  errors: int(7),
  watches: int(8),
  backlog: int(9),
  estimated: bool(10),
});
export type TopRow = MessageType<typeof TopRow>;

export const TopTable = define('keelpb.TopTable', { rows: list(message(1, () => TopRow)), partial: bool(2) });
export type TopTable = MessageType<typeof TopTable>;

export const ClientLimit = define('keelpb.ClientLimit', {
  client: string(1),
  callsPerSecond: int(2),
  secondsLeft: int(3),
  refused: int(4),
});
export type ClientLimit = MessageType<typeof ClientLimit>;

export const TopMember = define('keelpb.TopMember', {
  id: uid(1, 'ID'),
  name: string(2),
  error: string(3),
  limits: list(message(4, () => ClientLimit)),
});
export type TopMember = MessageType<typeof TopMember>;

export const TopResponse = define('keelpb.TopResponse', {
  header: message(1, () => ResponseHeader),
  seconds: int(2),
  members: list(message(3, () => TopMember)),
  total: message(4, () => TopRow),
  clients: message(5, () => TopTable),
  connections: message(6, () => TopTable),
  users: message(7, () => TopTable),
  calls: message(8, () => TopTable),
  prefixes: message(9, () => TopTable),
  callsPerSecond: packed(int(10)),
  fullLoad: int(11),
});
export type TopResponse = MessageType<typeof TopResponse>;

export const LimitRequest = define('keelpb.LimitRequest', {
  set: list(string(1)),
  remove: list(string(2)),
  seconds: int(3),
});
export type LimitRequest = MessageType<typeof LimitRequest>;

export const LimitResponse = define('keelpb.LimitResponse', {
  header: message(1, () => ResponseHeader),
  members: list(message(2, () => TopMember)),
  unknownUsers: list(string(3)),
  stored: bool(4),
  whyNotStored: string(5),
  forgetfulMembers: list(string(6)),
});
export type LimitResponse = MessageType<typeof LimitResponse>;

export const TOP_TABLES = ['clients', 'connections', 'users', 'calls', 'prefixes'] as const;
export const TOP_LIMIT_MAX = 100;

/** Values of `TopRequest.sort`, with the figure that each stands for. */
export const TOP_SORTS = {
  load: 'load',
  calls: 'calls',
  in: 'bytesIn',
  out: 'bytesOut',
  keys: 'keysRead',
  errors: 'errors',
  watches: 'watches',
  backlog: 'backlog',
} as const;
