import * as fs from 'node:fs';
import { promisify } from 'node:util';
import { withFile } from '../../util/files/system-error.js';
import type { Logger } from '../../util/interfaces/log.js';
import type { Rotation } from './rotating-file.js';
import { NO_ROTATION, RotatingFile } from './rotating-file.js';

/** Size of the lines that may wait for the disk. Further lines are dropped and counted. */
const PENDING_BYTES_MAX = 16 << 20;
/** Size of the lines in one write. */
const BATCH_BYTES = 256 << 10;
const RETRY_MS = 1000;
const NEWLINE = 0x0a;

const [write, stat] = [promisify(fs.write), promisify(fs.stat)];

/**
 * File of the audit log, which only its owner can read. It is written off the main thread. After an error the lines wait in
 * memory, and the file is opened again each second. It is also opened again if another program has renamed or deleted it.
 */
export class AuditFile {
  /** Lines that were dropped, and writes that failed, since the start. */
  lostLines = 0;
  failedWrites = 0;
  readonly #path: string;
  readonly #rotation: Rotation;
  readonly #log: Logger;
  /** Null after an error. */
  #file: RotatingFile | null;
  /** Whole lines that wait, oldest first. The newest are still in `#text`. */
  readonly #batches: Buffer[] = [];
  #text = '';
  #batchedBytes = 0;
  /** Lost lines that the file does not mention yet. */
  #unmentioned = 0;
  #writing: Promise<void> | null = null;
  #retry: NodeJS.Timeout | null = null;
  #isFailing = false;
  #isPipe = false;
  #isClosed = false;

  /** Creates the file's folder if it is missing. @throws the error of opening the file */
  constructor(path: string, rotation: Rotation | null, log: Logger) {
    this.#path = path;
    this.#rotation = rotation ?? NO_ROTATION;
    this.#log = log.with({ caller: 'base/env/logs/audit-file.ts', path });
    this.#file = new RotatingFile(path, this.#rotation);
  }

  write(line: string): void {
    if (this.#isClosed) return;
    if (this.#batchedBytes >= PENDING_BYTES_MAX) {
      if (this.#unmentioned++ === 0)
        this.#log.error('the audit log is losing lines, because its disk fails or is too slow');
      this.lostLines++;
      return;
    }
    if (this.#text.length + line.length >= Math.min(BATCH_BYTES, this.#rotation.maxBytes)) this.#seal();
    this.#text += `${line}\n`;
    if (this.#retry === null) this.#start();
  }

  /** Makes a last attempt to write what waits. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#writing;
    if (this.#retry !== null) clearTimeout(this.#retry);
    await this.#writeAll();
    const left = this.#batches.reduce((sum, batch) => sum + batch.toString('latin1').split('\n').length - 1, 0);
    if (left > 0) this.#log.error('the audit log has lost lines', { 'lost-lines': left + this.#unmentioned });
    this.#closeFile();
  }

  #start(): void {
    this.#retry = null;
    this.#writing ??= new Promise<void>((next) => setImmediate(next)).then(() => this.#writeAll());
  }

  #seal(): void {
    if (this.#text === '') return;
    const batch = Buffer.from(this.#text);
    this.#text = '';
    this.#batches.push(batch);
    this.#batchedBytes += batch.length;
  }

  async #writeAll(): Promise<void> {
    try {
      for (this.#seal(); this.#batches.length > 0; this.#seal()) {
        await this.#writeBatch();
        if (this.#isFailing) this.#log.info('the audit log is being written again');
        this.#isFailing = false;
        if (this.#unmentioned === 0) continue;
        this.#log.error('the audit log has lost lines', { 'lost-lines': this.#unmentioned });
        this.#text += `${JSON.stringify({ lost: this.#unmentioned })}\n`;
        this.#unmentioned = 0;
      }
    } catch (err) {
      this.failedWrites++;
      const error = withFile(err as Error, this.#path).message;
      if (!this.#isFailing) this.#log.error('failed to write the audit log; its lines wait in memory', { error });
      this.#isFailing = true;
      // Opening a named pipe would block this thread until the pipe has a reader again.
      if (!this.#isPipe) this.#closeFile();
      if (!this.#isClosed) this.#retry = setTimeout(() => this.#start(), RETRY_MS).unref();
    }
    this.#writing = null;
  }

  async #writeBatch(): Promise<void> {
    const named = await stat(this.#path).catch(() => null);
    this.#isPipe = named?.isFIFO() === true;
    if (named === null || this.#file?.is(named) === false) this.#closeFile();
    this.#file ??= new RotatingFile(this.#path, this.#rotation);
    const batch = this.#batches[0] as Buffer;
    const fd = this.#file.reserve(batch.length);
    let written = 0;
    try {
      while (written < batch.length)
        written += (await write(fd, batch, written, batch.length - written, null)).bytesWritten;
    } finally {
      const whole = batch.subarray(0, written).lastIndexOf(NEWLINE) + 1;
      this.#batchedBytes -= whole;
      if (whole === batch.length) this.#batches.shift();
      else this.#batches[0] = batch.subarray(whole);
      // A full disk may take half a line, which no reader of JSON would get past.
      if (written > whole) fs.ftruncateSync(fd, fs.fstatSync(fd).size - (written - whole));
    }
  }

  #closeFile(): void {
    const file = this.#file;
    this.#file = null;
    try {
      file?.close();
    } catch (err) {
      this.#log.error('failed to close the audit log', { error: (err as Error).message });
    }
  }
}
