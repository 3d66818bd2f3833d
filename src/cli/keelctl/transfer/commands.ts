/** Flags and help of the commands that move keys out and in as text. */

import { FORMATS } from '../../../tools/transfer/formats/names.js';
import { exactly } from '../../common/arguments.js';
import type { Command } from '../../common/command.js';
import { flag, keyFlag } from '../../common/flags.js';
import { keyCandidates, lazy } from '../lazy.js';

export const EXPORT: Command = {
  name: 'export',
  use: 'export [options] <prefix>',
  args: { ...exactly(1, 'export command needs one argument, a prefix; "" takes all keys'), bytesAt: [0] },
  short: 'Writes the keys below a prefix as JSON Lines',
  long: 'All keys are of one revision, and in key order. The prefix "" exports the whole store.',
  isOwn: true,
  asksPassword: true,
  flags: [
    flag('output', 'string', '', 'Write this file atomically; only its owner can read it', 'o'),
    flag('rev', 'int', '0', 'Revision to export; the default is the newest'),
    flag('include-leased', 'bool', 'false', 'Also export the keys that have a lease'),
  ],
  candidates: keyCandidates,
  run: lazy(async () => (await import('./export.js')).runExport),
};

export const IMPORT: Command = {
  name: 'import',
  use: 'import [options] [file]',
  args: { max: 1 },
  short: 'Puts the keys of a file or of standard input',
  long: `Reads the output of export, of "get -w json" and of "consul kv export", and a flat map in JSON or YAML.
It checks the whole file first, skips equal keys, and deletes nothing. A file that fits into one transaction is imported atomically.`,
  isOwn: true,
  asksPassword: true,
  flags: [
    flag('overwrite', 'bool', 'false', 'Overwrite the keys that have another value'),
    flag('dry-run', 'bool', 'false', 'Print the plan, and write nothing'),
    keyFlag('replace-prefix', '', 'Replace a prefix of the keys, as OLD=NEW; write \\= for an = within a prefix'),
    flag('drop-leases', 'bool', 'false', 'Import the keys that had a lease as permanent keys'),
    {
      ...flag('format', 'string', '', `Format of the file: ${FORMATS.join(', ')}; by default, its content decides`),
      choices: FORMATS,
    },
    flag('max-txn-ops', 'uint', '128', 'Maximum number of keys in one transaction'),
    flag('verbose', 'bool', 'false', 'List every key, however many there are', 'v'),
  ],
  run: lazy(async () => (await import('./import.js')).runImport),
};
