import { flag } from './flags.js';

export const HISTORY = flag(
  'history',
  'string',
  '',
  'Name of a history, as `backup list` shows it, if the backup has several',
);

export const IDENTITY = flag(
  'identity',
  'strings',
  '',
  'File with the secret key of an encrypted backup, as age-keygen writes it; - for standard input',
  'i',
);
