/**
 * The response to the request `lease-times`. Each lease has one row, in little-endian order:
 *
 *   id (i64) | ms left (f64) | ms given back for stalls (f64) | 1 if a transfer has extended it, else 0 (u8)
 *
 * The clocks of two members have nothing in common. So a row has the time left, which the receiver counts from the row's arrival.
 */
import type { Countdown, CountdownBatch } from '../../lease/index.js';
import type { ResponseOf } from '../../peer/index.js';

const ROW_BYTES = 25;

export function encodeLeaseTimes({ index, countdowns }: CountdownBatch, now: number): ResponseOf<'lease-times'> {
  const rows = Buffer.alloc(ROW_BYTES * countdowns.length);
  let at = 0;
  for (const { id, expiry, postponedMs, hasHadGrace } of countdowns) {
    at = rows.writeBigInt64LE(id, at);
    at = rows.writeDoubleLE(Math.max(0, expiry - now), at);
    at = rows.writeDoubleLE(postponedMs, at);
    at = rows.writeUInt8(Number(hasHadGrace), at);
  }
  return { index, rows };
}

/** @returns null if the response is missing or malformed */
export function decodeLeaseTimes(response: ResponseOf<'lease-times'> | null, now: number): CountdownBatch | null {
  if (!(response?.rows instanceof Uint8Array) || !Number.isSafeInteger(response.index)) return null;
  const rows = Buffer.from(response.rows.buffer, response.rows.byteOffset, response.rows.byteLength);
  if (rows.length % ROW_BYTES !== 0) return null;
  const countdowns: Countdown[] = [];
  for (let at = 0; at < rows.length; at += ROW_BYTES) {
    const leftMs = rows.readDoubleLE(at + 8);
    const postponedMs = rows.readDoubleLE(at + 16);
    if (!isDuration(leftMs) || !isDuration(postponedMs)) return null;
    countdowns.push({
      id: rows.readBigInt64LE(at),
      expiry: now + leftMs,
      postponedMs,
      hasHadGrace: rows[at + 24] === 1,
    });
  }
  return { index: response.index, countdowns };
}

function isDuration(ms: number): boolean {
  return Number.isFinite(ms) && ms >= 0;
}
