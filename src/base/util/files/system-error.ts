/**
 * Errors of the operating system, with their file and their cause. Node names no file if the call had a descriptor, and gives only
 * a number for the codes that libuv does not know, such as those of a quota or of NFS.
 */
import { constants } from 'node:os';
import { getSystemErrorMap } from 'node:util';

/** Go's texts for the codes that libuv lacks, or words otherwise. */
const CAUSES: Readonly<Record<string, string>> = {
  EBADMSG: 'bad message',
  EDEADLK: 'resource deadlock avoided',
  EDQUOT: 'disk quota exceeded',
  EISDIR: 'is a directory',
  EKEYEXPIRED: 'key has expired',
  EKEYREJECTED: 'key was rejected by service',
  EKEYREVOKED: 'key has been revoked',
  EMEDIUMTYPE: 'wrong medium type',
  ENODATA: 'no data available',
  ENOEXEC: 'exec format error',
  ENOKEY: 'required key not available',
  ENOLCK: 'no locks available',
  ENOLINK: 'link has been severed',
  ENOMEDIUM: 'no medium found',
  EREMOTE: 'object is remote',
  ESTALE: 'stale file handle',
  ETIME: 'timer expired',
  EUCLEAN: 'structure needs cleaning',
};

/** Codes of Linux's file systems that `os.constants` lacks. */
const LINUX_CODES = {
  EREMOTE: 66,
  EUCLEAN: 117,
  ENOMEDIUM: 123,
  EMEDIUMTYPE: 124,
  ENOKEY: 126,
  EKEYEXPIRED: 127,
  EKEYREVOKED: 128,
  EKEYREJECTED: 129,
};

/** The start of the message for a code that libuv does not know. Node and its addons write it in these three ways. */
const UNKNOWN = /^(?:UNKNOWN: unknown error|(?:Unknown system error -\d+: )?Unknown system error (-\d+))/;

/** Returns the cause alone, in Go's words, such as "permission denied". For another kind of error it returns the message. */
export function causeOf(thrown: unknown): string {
  const { code = '', message } = withCause(thrown as NodeJS.ErrnoException);
  return CAUSES[code] ?? [...getSystemErrorMap().values()].find(([name]) => name === code)?.[1] ?? message;
}

/** Completes an error of the system, as in "EDQUOT: disk quota exceeded, write '/data/wal'". Other errors stay as they are. */
export function withFile<T>(thrown: T, path: string): T {
  const err = thrown as NodeJS.ErrnoException | null;
  if (!(err?.syscall && err.message)) return thrown;
  withCause(err);
  if (err.path === undefined) {
    err.path = path;
    err.message += ` '${path}'`;
  }
  return thrown;
}

/** Runs calls of the system on one file. @throws what they throw, completed by `withFile` */
export function onFile<T>(path: string, calls: () => T): T {
  try {
    return calls();
  } catch (err) {
    throw withFile(err, path);
  }
}

/** Replaces the number of an unknown error by its code and its cause. */
function withCause(err: NodeJS.ErrnoException): NodeJS.ErrnoException {
  const unknown = UNKNOWN.exec(err.message);
  if (unknown === null) return err;
  const number = -(err.errno ?? Number(unknown[1]));
  const codes = { ...(process.platform === 'linux' && LINUX_CODES), ...constants.errno };
  const code = Object.entries(codes).find(([, value]) => value === number)?.[0];
  if (code === undefined) return err;
  err.code = code;
  err.message = err.message.replace(UNKNOWN, `${code}: ${CAUSES[code] ?? 'unexpected error of the system'}`);
  return err;
}

/** The fields of an error, which a worker thread can send. An Error would arrive without its code. */
export type ErrorFields = Pick<NodeJS.ErrnoException, 'message' | 'code' | 'errno' | 'syscall' | 'path'>;

/** Makes the error that a worker thread has met on a file. */
export function errorFrom({ message, ...fields }: ErrorFields, path: string): Error {
  return withFile(Object.assign(new Error(message), fields), path);
}
