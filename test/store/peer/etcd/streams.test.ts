import { describe, expect, test } from 'vitest';
import { Rng } from '../../../../src/base/util/rng.js';
import { entryWire, RaftMessage } from '../../../../src/base/wire/index.js';
import { Decoding } from '../../../../src/store/peer/etcd/byte-queue.js';
import type { Received } from '../../../../src/store/peer/etcd/raft-codec.js';
import { RaftCodec } from '../../../../src/store/peer/etcd/raft-codec.js';
import type { StreamType } from '../../../../src/store/peer/etcd/streams.js';
import { streamDecoder, streamEncoder } from '../../../../src/store/peer/etcd/streams.js';
import { Entry, Message, MessageKind } from '../../../../src/store/raft/index.js';

/** Member 1 is ours. Member 2 uses the same codec as an etcd would: it returns contexts as it got them. */
const ours = () => new RaftCodec(new Rng(1));

function message(kind: MessageKind, from: bigint, to: bigint, fields: Partial<Message> = {}): Message {
  return Object.assign(new Message(kind, to, from, 7), fields);
}

function append(index: number, count: number, logTerm = 7): Message {
  const entries = Array.from({ length: count }, (_, i) => new Entry(0, 7, index + 1 + i, Buffer.from(`e${i}`)));
  for (const entry of entries) entryWire(entry);
  return message(MessageKind.App, 2n, 1n, { index, logTerm, entries, commit: index });
}

/** Sends messages through a stream whose bytes arrive in chunks of `size`. */
function pass(type: StreamType, messages: readonly Message[], size: number): Received[] {
  const encoder = streamEncoder(type, ours());
  const bytes = Buffer.concat(messages.flatMap((m) => [encoder.heartbeat, ...encoder.encode(m)]));
  const received: Received[] = [];
  const decoding = new Decoding(streamDecoder(type, ours(), { from: 2n, to: 1n }, (one) => received.push(one)));
  for (let at = 0; at < bytes.length; at += size) decoding.push(bytes.subarray(at, at + size));
  return received;
}

const digest = (received: Received): unknown => {
  if (received.kind !== 'raft') return received.kind;
  const { kind, from, to, term, logTerm, index, commit, entries } = received.message;
  return [kind, from, to, term, logTerm, index, commit, entries.map((e) => `${e.term}/${e.index} ${e.data}`)];
};

describe('streams between members', () => {
  test.each([1, 7, 10_000])('appends arrive as they were sent, in chunks of %i bytes', (size) => {
    const sent = [append(4, 2, 6), append(6, 0), append(6, 3), append(9, 1), append(3, 1), append(4, 1)];
    const expected = sent.map((m) => digest({ kind: 'raft', message: m }));
    expect(pass('msgapp', sent, size).map(digest)).toEqual(expected);
    expect(pass('message', sent, size).map(digest)).toEqual(expected);
  });

  test('entries that continue the last append are sent without a message around them', () => {
    const encoder = streamEncoder('msgapp', ours());
    const types = [append(4, 2, 6), append(6, 1), append(6, 1)].map((m) => encoder.encode(m)[0]?.[0]);
    expect(types).toEqual([2, 1, 2]);
  });
});

describe('raft message contexts between Keel and etcd', () => {
  test('an etcd follower acknowledges our round of reads and our commit index', () => {
    const codec = ours();
    const sent = codec.encode(message(MessageKind.Heartbeat, 1n, 2n, { context: 12, commit: 99 }));
    const { context } = RaftMessage.decode(sent as Buffer);
    const answer = codec.decode(
      RaftMessage.encode({ type: MessageKind.HeartbeatResp, from: 2n, to: 1n, term: 7, context }),
    );
    expect(answer).toMatchObject({ message: { context: 12, commit: 99 } });
  });

  test('an etcd leader gets the bytes of its heartbeat back, once', () => {
    const codec = ours();
    const context = Buffer.from('any bytes');
    const beat = codec.decode(RaftMessage.encode({ type: MessageKind.Heartbeat, from: 2n, to: 1n, term: 7, context }));
    if (beat?.kind !== 'raft') throw new Error('no message');
    const answer = message(MessageKind.HeartbeatResp, 1n, 2n, { context: beat.message.context });
    expect(RaftMessage.decode(codec.encode(answer) as Buffer).context).toEqual(context);
    expect(RaftMessage.decode(codec.encode(answer) as Buffer).context).toHaveLength(0);
  });

  test('the response to a read of an earlier process is dropped', () => {
    const asked = ours().encode(message(MessageKind.ReadIndex, 1n, 2n, { context: 3 }));
    const { entries, term } = RaftMessage.decode(asked as Buffer);
    expect(term).toBe(0);
    const answer = RaftMessage.encode({
      type: MessageKind.ReadIndexResp,
      from: 2n,
      to: 1n,
      term: 7,
      index: 50,
      entries,
    });
    expect(ours().decode(answer)).toMatchObject({ message: { context: 3, index: 50 } });
    expect(new RaftCodec(new Rng(2)).decode(answer)).toBeNull();
  });

  test('fields that only Keel knows are not sent to etcd', () => {
    const vote = message(MessageKind.Vote, 1n, 2n, { index: 5, logTerm: 6, commit: 4, commitTerm: 6, context: 1 });
    const sent = RaftMessage.decode(ours().encode(vote) as Buffer);
    expect({ ...sent, context: sent.context.toString() }).toMatchObject({
      index: 5,
      logTerm: 6,
      commit: 0,
      rejectHint: 0,
      context: 'CampaignTransfer',
    });
    const ack = message(MessageKind.AppResp, 1n, 2n, { index: 5, commit: 4, session: 77 });
    expect(RaftMessage.decode(ours().encode(ack) as Buffer)).toMatchObject({ index: 5, commit: 0, rejectHint: 0 });
  });
});
