import { RingBuffer } from '../../../base/util/collections/ring-buffer.js';
import type { SnapshotSource } from '../api.js';
import { unpack } from '../frames/envelope.js';
import { FrameType } from '../frames/frame.js';
import type { PeerIdentity } from '../identity/peer-identity.js';
import { Channel } from './channel.js';
import type { DialEnv } from './dial.js';
import { peerError } from './pending-requests.js';

/** The sender waits while this many bytes are unacknowledged. That allows 160 MB/s at a round trip of 100 ms. */
const WINDOW_BYTES = 16 << 20;
/** Time without progress after which the sender and the receiver abort a snapshot, ms. */
export const SNAPSHOT_STALL_MS = 30_000;

/**
 * Streams a snapshot over its own connection, so that it does not delay heartbeats. The receiver acknowledges each
 * stored chunk, and reports the result at the end.
 * @returns a function that aborts the transfer
 */
export function sendSnapshotStream(
  env: DialEnv,
  identity: PeerIdentity,
  { to, addresses, source }: { to: bigint; addresses: readonly string[]; source: SnapshotSource },
  cb: (err: Error | null) => void,
  windowBytes = WINDOW_BYTES,
): (why: Error) => void {
  /** Unacknowledged chunks. */
  const inFlight = new RingBuffer<Buffer>();
  let inFlightBytes = 0;
  let reading = false;
  let ended = false;
  let settled = false;
  const settle = (err: Error | null): void => {
    if (settled) return;
    settled = true;
    source.close();
    channel.close();
    cb(err);
  };
  const pull = (): void => {
    if (settled || reading || ended || inFlightBytes >= windowBytes) return;
    reading = true;
    source.next((err, chunk) => {
      reading = false;
      if (settled) return;
      if (err !== null) return settle(err);
      if (chunk === null) {
        ended = true;
        channel.write(FrameType.ChunkEnd, []);
        return;
      }
      inFlight.push(chunk);
      inFlightBytes += chunk.length;
      channel.write(FrameType.Chunk, [chunk]);
      pull();
    });
  };
  const options = { identity, to, purpose: 'snapshot' as const, silenceMs: SNAPSHOT_STALL_MS };
  const channel = new Channel(env, addresses, options, {
    onWelcome: pull,
    onFrame: (type, payload) => {
      if (type === FrameType.ChunkTaken) {
        const chunk = inFlight.shift();
        if (chunk === undefined) return;
        inFlightBytes -= chunk.length;
        source.recycle?.(chunk);
        pull();
      } else if (type === FrameType.ChunkDone) {
        const why = unpack(payload);
        settle(why === null ? null : peerError('ERR_PEER_SNAPSHOT', typeof why === 'string' ? why : 'refused'));
      }
    },
    onClose: (refused, err) =>
      settle(peerError('ERR_PEER_UNREACHABLE', refused?.message ?? err?.message ?? 'the connection was closed')),
  });
  return settle;
}
