import type { MessageType } from './codec.js';
import { define, list, message, string } from './codec.js';
import { ResponseHeader } from './response-header.js';
import { TopMember } from './top.js';

export const CheckRestartRequest = define('keelpb.CheckRestartRequest', {});
export type CheckRestartRequest = MessageType<typeof CheckRestartRequest>;
export const CheckRestartResponse = define('keelpb.CheckRestartResponse', {
  header: message(1, () => ResponseHeader),
  error: string(2),
  unreachable: list(message(3, () => TopMember)),
  untried: list(string(4)),
});
export type CheckRestartResponse = MessageType<typeof CheckRestartResponse>;
