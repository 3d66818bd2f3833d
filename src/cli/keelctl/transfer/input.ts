/** Reads and checks the file of `keelctl import`. */
import { createReadStream } from 'node:fs';
import { quoteLatin1 } from '../../../base/go/quote.js';
import { RESERVED_PREFIX } from '../../../base/store/quota-rules.js';
import { causeOf } from '../../../base/util/files/system-error.js';
import { badArgs, Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Io } from '../../../tools/terminal/io.js';
import type { Progress } from '../../../tools/terminal/progress.js';
import { keyOf } from '../../../tools/terminal/raw-text.js';
import { findDuplicate } from '../../../tools/transfer/duplicates.js';
import type { Entry } from '../../../tools/transfer/formats/entry.js';
import { InputError } from '../../../tools/transfer/formats/entry.js';
import { FileReader } from '../../../tools/transfer/formats/file-reader.js';
import { FORMATS } from '../../../tools/transfer/formats/names.js';
import type { Spool } from '../../../tools/transfer/spool.js';
import type { Context } from '../../common/context.js';
import type { Flags } from '../../common/flags.js';
import { keyCount } from '../history/output.js';

/** Members keep the newest change of a limit or a quota, so they would undo the import of an older one. */
const IS_RESERVED = 'is reserved; leave it out of the file, and use `keelctl quota set` or `keelctl limit set`';

/** Fills the spool with the keys as they will be written. @param path `-` for standard input */
export async function readInput({ flags, io }: Context, path: string, spool: Spool, progress: Progress): Promise<void> {
  const name = path === '-' ? 'standard input' : path;
  const format = FORMATS.find((each) => each === flags.string('format')) ?? null;
  if (format === null && flags.changed('format')) throw badArgs(`--format must be one of ${FORMATS.join(', ')}`);
  const { from, to } = replacementOf(flags);
  const when = from === to ? '' : ' after --replace-prefix';
  let unmatched = 0;
  const onEntry = (entry: Entry): void => {
    if (entry.key === '') throw new InputError(entry.line, 'the key is empty');
    const matches = entry.key.startsWith(from);
    const key = matches ? to + entry.key.slice(from.length) : entry.key;
    if (key === '') throw new InputError(entry.line, `the key is empty${when}`);
    if (key.startsWith(RESERVED_PREFIX)) throw new InputError(entry.line, `the key ${quoteLatin1(key)} ${IS_RESERVED}`);
    if (!matches) unmatched++;
    spool.add({ ...entry, key });
    if (spool.count % 1000 === 0) progress.count('Checking keys', spool.count);
  };
  const onWarning = (text: string): void => {
    progress.clear();
    io.err(`Warning: ${text}\n`);
  };
  try {
    await new FileReader({ name, format, onEntry, onWarning }).read(chunksOf(io, path, name));
    const twice = findDuplicate(spool);
    if (twice !== null)
      throw new InputError(
        twice.line,
        `duplicate key ${quoteLatin1(twice.key)}${when}; it is also on line ${twice.firstLine}`,
      );
  } catch (err) {
    throw err instanceof InputError ? new Fail(Exit.ERROR, `${name}, ${err.message}`) : err;
  }
  if (spool.count === 0) onWarning(`${name} has no keys`);
  else if (unmatched === spool.count)
    throw new Fail(Exit.ERROR, `--replace-prefix: no key of ${name} begins with ${quoteLatin1(from)}`);
  else if (unmatched > 0)
    onWarning(`--replace-prefix does not rename ${keyCount(unmatched)} outside of ${quoteLatin1(from)}`);
}

function replacementOf(flags: Flags): { from: string; to: string } {
  if (!flags.changed('replace-prefix')) return { from: '', to: '' };
  const parts = keyOf(flags.string('replace-prefix')).split(/(?<!\\)=/);
  if (parts.length !== 2) throw badArgs('--replace-prefix must be OLD=NEW; write \\= for an = within a prefix');
  const [from = '', to = ''] = parts.map((part) => part.replaceAll('\\=', '='));
  return { from, to };
}

async function* chunksOf(io: Io, path: string, name: string): AsyncGenerator<Buffer> {
  try {
    yield* path === '-' ? (io.chunks?.() ?? [await io.readAll()]) : createReadStream(path);
  } catch (err) {
    throw new Fail(Exit.ERROR, `cannot read ${name}: ${causeOf(err)}`);
  }
}
