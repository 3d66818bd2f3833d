import type { MessageType } from './codec.js';
import { define, int, message, string } from './codec.js';
import { ResponseHeader } from './response-header.js';

export const BackupNowRequest = define('keelpb.BackupNowRequest', {});
export type BackupNowRequest = MessageType<typeof BackupNowRequest>;
export const BackupNowResponse = define('keelpb.BackupNowResponse', {
  header: message(1, () => ResponseHeader),
  file: string(2),
  size: int(3),
});
export type BackupNowResponse = MessageType<typeof BackupNowResponse>;
