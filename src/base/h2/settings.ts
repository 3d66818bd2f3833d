import { putUint32, uint32 } from '../util/bytes/uint32.js';
import {
  Flag,
  FRAME_BYTES_DEFAULT,
  FRAME_BYTES_MAX,
  FRAME_HEAD_BYTES,
  FrameType,
  INT31_MAX,
  putFrameHead,
  uint16,
  WINDOW_DEFAULT,
} from './frame.js';
import type { Limits } from './limits.js';

/** Setting ids (RFC 9113 section 6.5.2). */
export const Setting = {
  HEADER_TABLE_SIZE: 0x1,
  ENABLE_PUSH: 0x2,
  MAX_CONCURRENT_STREAMS: 0x3,
  INITIAL_WINDOW_SIZE: 0x4,
  MAX_FRAME_SIZE: 0x5,
  MAX_HEADER_LIST_SIZE: 0x6,
} as const;

export const SETTING_BYTES = 6;

/** Settings of the client, as far as they concern a server that does not push. */
export class PeerSettings {
  headerTableBytes = 4096;
  windowBytes = WINDOW_DEFAULT;
  frameBytes = FRAME_BYTES_DEFAULT;

  /**
   * Applies the values of a frame in order. Like gRPC for Go, it ignores unknown settings and a frame size that is out of bounds,
   * and checks only the first initial window of a frame.
   * @returns false: that window is beyond 2^31-1
   */
  apply(buf: Buffer, start: number, end: number): boolean {
    let isWindowChecked = false;
    for (let pos = start; pos < end; pos += SETTING_BYTES) {
      const value = uint32(buf, pos + 2);
      switch (uint16(buf, pos)) {
        case Setting.HEADER_TABLE_SIZE:
          this.headerTableBytes = value;
          break;
        case Setting.INITIAL_WINDOW_SIZE:
          if (value > INT31_MAX && !isWindowChecked) return false;
          isWindowChecked = true;
          this.windowBytes = value;
          break;
        case Setting.MAX_FRAME_SIZE:
          if (value >= FRAME_BYTES_DEFAULT && value <= FRAME_BYTES_MAX) this.frameBytes = value;
          break;
      }
    }
    return true;
  }
}

/** Size of our header table: the default, which needs no SETTINGS entry. */
export const HEADER_TABLE_BYTES = 4096;

/** First frames of a server: its SETTINGS, and the part of the connection's window above the default. */
export function openingFrames(limits: Limits): Buffer {
  const values: [number, number][] = [
    [Setting.INITIAL_WINDOW_SIZE, limits.streamWindowBytes],
    [Setting.MAX_HEADER_LIST_SIZE, limits.headerListBytesMax],
  ];
  if (limits.concurrentStreamsMax > 0) values.push([Setting.MAX_CONCURRENT_STREAMS, limits.concurrentStreamsMax]);
  const length = values.length * SETTING_BYTES;
  const out = Buffer.alloc(FRAME_HEAD_BYTES + length + FRAME_HEAD_BYTES + 4);
  let pos = putFrameHead(out, 0, length, FrameType.SETTINGS, 0, 0);
  for (const [id, value] of values) {
    out[pos + 1] = id;
    pos = putUint32(out, pos + 2, value);
  }
  const increment = limits.connectionWindowBytes - WINDOW_DEFAULT;
  if (increment <= 0) return out.subarray(0, pos);
  pos = putFrameHead(out, pos, 4, FrameType.WINDOW_UPDATE, 0, 0);
  putUint32(out, pos, increment);
  return out;
}

export const SETTINGS_ACK: Buffer = (() => {
  const frame = Buffer.alloc(FRAME_HEAD_BYTES);
  putFrameHead(frame, 0, 0, FrameType.SETTINGS, Flag.ACK, 0);
  return frame;
})();
