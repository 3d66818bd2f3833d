import fc from 'fast-check';
import {
  encodeForward,
  encodeForwardInTerm,
  encodeMessages,
  packr,
} from '../../../../src/store/peer/frames/envelope.js';
import { FrameType, frameHeader } from '../../../../src/store/peer/frames/frame.js';
import { encodeHello, encodeRefuse, encodeWelcome } from '../../../../src/store/peer/identity/handshake.js';
import type { PeerIdentity } from '../../../../src/store/peer/identity/peer-identity.js';
import { PREFACE, settings } from '../../../base/h2/support/wire.js';
import type { FuzzTarget } from '../target.js';
import { PROTOTYPE_NAMES } from './messages.js';
import { anyOf, bytes, joinParts, mostly, part, RAW, SEPARATOR, splitParts } from './parts.js';
import { PEER, PeerRig, raftMessage, US } from './peer-rig.js';

const KINDS = ['members', 'lease-renew', 'lease-ttl', 'member-promote', 'hash-kv', 'state-hashes', 'diverged'];

const key = anyOf(['id', 'keys', 'revision', 'index', 'sound', 'code', 'message', ...PROTOTYPE_NAMES]);
const anything = fc.anything({ key, maxDepth: 2, withDate: true, withSet: true, withBigInt: true });
const id = anyOf(['0', '1', '-1', '9223372036854775808', '18446744073709551616']);
const body = mostly(fc.record({ id, keys: fc.boolean(), revision: fc.maxSafeInteger() }), anything, 3);

/** Heads of MessagePack's arrays, maps, strings and extensions, with lengths that no content follows. */
const emptyPromise = fc
  .tuple(anyOf([0xdc, 0xdd, 0xdf, 0xdb, 0xc6, 0xc9, 0xd4, 0xd6, 0x91]), anyOf([0, 1, 0x72, 0xff]), anyOf([1, 20, 5000]))
  .map(([type, first, times]) => Buffer.alloc(5 * times, Buffer.of(type, first, 0x69, 0, 0)));

/** An error whose message is a list that refers to the one before twice, and so on: msgpackr's extensions. */
const references = anyOf([2, 40]).map((depth) => {
  const id = (type: number, n: number) => [0xd6, type, 0, 0, 0, n];
  const lists = Array.from({ length: depth }, (_, n) => [...id(0x69, n + 1), 0x92, ...id(0x70, n), ...id(0x70, n)]);
  return Buffer.from([0xd4, 0x65, 0, 0x92, 0xa0, 0xdc, 0, depth + 1, ...id(0x69, 0), 0xa1, 97, ...lists.flat()]);
});

const packed = (value: fc.Arbitrary<unknown>) =>
  mostly(
    value.map((one) => Buffer.from(packr.pack(one))),
    fc.oneof(emptyPromise, references),
    30,
  );
const typed = (type: number, payload: fc.Arbitrary<Buffer>) => payload.map((one) => part(type, one));

const later = fc.oneof(
  fc.array(raftMessage, { maxLength: 3 }).map((list) => part(FrameType.Messages, ...encodeMessages(list).chunks)),
  fc.array(bytes(), { maxLength: 3 }).map((list) => part(FrameType.ForwardInTerm, ...encodeForwardInTerm(list, 2))),
  fc.array(bytes(), { maxLength: 3 }).map((list) => part(FrameType.Forward, ...encodeForward(list).chunks)),
  typed(FrameType.Request, packed(fc.tuple(fc.nat(), anyOf([...KINDS, 'conf-change', 'constructor']), body))),
  typed(FrameType.Reply, packed(fc.tuple(fc.nat(2), mostly(fc.constant(null), anything, 3), body))),
  typed(FrameType.ChunkDone, packed(fc.option(anything))),
  typed(FrameType.Chunk, bytes()),
  anyOf(Object.values(FrameType)).map((type) => part(type)),
);

/** Frames of a connection, in either direction, as parts `type, payload`. */
export function frameParts(sender: PeerIdentity): fc.Arbitrary<Buffer[]> {
  const hello = anyOf(['link', 'link', 'snapshot', 'ask'] as const).map((why) => encodeHello(sender, US.memberId, why));
  const first = mostly(
    mostly(typed(FrameType.Hello, hello), fc.constant(part(FrameType.Welcome, encodeWelcome(sender))), 3),
    fc.oneof(
      typed(FrameType.Hello, packed(anything)),
      fc.constant(part(FrameType.Refuse, encodeRefuse({ code: 'ERR_REMOVED', message: 'removed' }))),
      fc.constant(part(RAW, PREFACE, settings())),
    ),
  );
  return fc.tuple(first, fc.array(later, { maxLength: 5 })).map(([one, rest]) => [one, ...rest]);
}

export function framesOf(parts: readonly Buffer[]): Buffer {
  return Buffer.concat(
    parts.flatMap((one) => {
      const payload = one.subarray(1);
      return one[0] === RAW ? [payload] : [frameHeader(one[0] ?? 0, payload.length), payload];
    }),
  );
}

/** The frames go to the peer port, and are the answer on a link and to a snapshot. */
export const peerFrames: FuzzTarget = {
  name: 'peer-frames',
  inputs: frameParts(PEER).map(joinParts),
  words: [SEPARATOR, ...PROTOTYPE_NAMES],
  costFactor: 2,
  run(input) {
    const frames = framesOf(splitParts(input));
    const rig = new PeerRig();
    const { hub } = rig;
    rig.connect(frames).onClose?.(null);

    hub.handlers.onPeerUp = (peer) => hub.request(peer, 'members', {}, 1000, rig.answered);
    rig.answer(frames);

    hub.sendSnapshot(PEER.memberId, { next: (cb) => cb(null, null), close() {} }, rig.answered);
    rig.answer(frames);
    return rig.close();
  },
};
