import fc from 'fast-check';
import { Rng } from '../../../../src/base/util/rng.js';
import { RaftMessage } from '../../../../src/base/wire/index.js';
import { Decoding } from '../../../../src/store/peer/etcd/byte-queue.js';
import { RaftCodec } from '../../../../src/store/peer/etcd/raft-codec.js';
import { framed, streamDecoder, streamEncoder } from '../../../../src/store/peer/etcd/streams.js';
import { isMalformed } from '../../../../src/store/peer/frames/malformed.js';
import { MessageKind } from '../../../../src/store/raft/index.js';
import type { FuzzTarget } from '../target.js';
import { asProtobuf, oddMessage } from './messages.js';
import { chunksOf, part } from './parts.js';
import { PEER, PeerRig, raftMessage, US } from './peer-rig.js';

export const CODEC = new RaftCodec(new Rng(1));

export const raftpb: fc.Arbitrary<Buffer> = fc.oneof(
  raftMessage.map((message) => CODEC.encode(message) ?? Buffer.alloc(0)),
  raftMessage.map(({ to, from, entries }) => CODEC.encodeProposals(to, from, entries)),
  oddMessage(RaftMessage).map(asProtobuf),
);

const messages = fc.array(raftpb, { maxLength: 4 }).map((list) => part(0, ...list.flatMap(framed)));

const appends = fc.array(fc.tuple(raftMessage, fc.boolean()), { maxLength: 5 }).map((list) => {
  const encoder = streamEncoder('msgapp', CODEC);
  let end = { term: 0, index: 0 };
  const chunks = list.flatMap(([message, continues]) => {
    const append = Object.assign(message, { kind: MessageKind.App }, continues && { ...end, logTerm: end.term });
    end = { term: append.term, index: append.index + append.entries.length };
    return [encoder.heartbeat, ...encoder.encode(append)];
  });
  return part(1, ...chunks);
});

/** The first byte picks the stream: `message` or `msgapp`. */
export const etcdStreams: FuzzTarget = {
  name: 'etcd-streams',
  inputs: fc.oneof(messages, appends),
  run(input) {
    const rig = new PeerRig();
    const { hub } = rig;
    const type = (input[0] ?? 0) % 2 === 0 ? 'message' : 'msgapp';
    const ends = { from: PEER.memberId, to: US.memberId };
    const decoding = new Decoding(streamDecoder(type, hub.codec, ends, (received) => hub.onEtcdMessage(received)));
    try {
      for (const chunk of chunksOf(input.subarray(1))) decoding.push(chunk);
    } catch (err) {
      if (isMalformed(err)) return false;
      throw err;
    }
    return rig.close();
  },
};
