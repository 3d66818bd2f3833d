/** Draws sequences of frames as careless clients send them: late, repeated, after a reset, and on streams that were never opened. */
import fc from 'fast-check';
import { encode } from '../../../support/clients/etcd-proto.js';
import type { Header } from './wire.js';
import {
  block,
  data,
  F,
  frame,
  headers,
  message,
  ping,
  request,
  reset,
  settings,
  settingsAck,
  T,
  windowUpdate,
} from './wire.js';

/** The stream of the watch that is to survive. The drawn calls have the ids above it. */
export const WATCH_ID = 1;
/** Plain etcd allows three pings in a row, and the judge needs one of them. */
const PINGS_MAX = 2;
const WINDOW_MAX = 0x7fff_ffff;

export const headersOf = (rpc: string): Header[] => request({ ':path': `/etcdserverpb.${rpc}` });

const RANGE = message(encode('RangeRequest', { key: Buffer.from('a') }));
const RANGE_BLOCK = block(headersOf('KV/Range'));
const OTHER_WATCH = message(encode('WatchRequest', { create_request: { key: Buffer.from('a') } }));
const PROGRESS = message(encode('WatchRequest', { progress_request: {} }));
const MALFORMED: Header[] = [...headersOf('KV/Range'), ['Upper-Case', 'x']];

export const rangeCall = (id: number): Buffer[] => [headers(id, headersOf('KV/Range')), data(id, RANGE, true)];

type Frames = (id: number) => Buffer[];

/** These begin a stream. */
const CALLS: Record<string, Frames> = {
  'a whole call': rangeCall,
  'a call without its request': (id) => [headers(id, headersOf('KV/Range'))],
  'a call that ends without a request': (id) => [headers(id, headersOf('KV/Range'), true)],
  'a cancelled call': (id) => [...rangeCall(id), reset(id)],
  'a call whose request follows its reset': (id) => rangeCall(id).toSpliced(1, 0, reset(id)),
  'a call that follows its reset': (id) => [reset(id), ...rangeCall(id)],
  'a call whose deadline has passed': (id) => [headers(id, [...headersOf('KV/Range'), ['grpc-timeout', '1n']])],
  'a call of an unknown method': (id) => [headers(id, headersOf('KV/Unknown'))],
  'a call with a malformed header': (id) => [headers(id, MALFORMED), data(id, RANGE, true)],
  'a call with CONTINUATION': (id) => [
    frame(T.HEADERS, 0, id, RANGE_BLOCK.subarray(0, 9)),
    frame(T.CONTINUATION, F.END_HEADERS, id, RANGE_BLOCK.subarray(9)),
  ],
  'a call with a table size after its fields': (id) => [
    frame(T.HEADERS, F.END_HEADERS, id, Buffer.concat([RANGE_BLOCK, Buffer.from([0x20])])),
  ],
  'another watch': (id) => [headers(id, headersOf('Watch/Watch')), data(id, OTHER_WATCH)],
};

/** These go to any stream, including that of the watch. */
const ON_ANY_STREAM: Record<string, Frames> = {
  'empty DATA': (id) => [data(id, '')],
  'empty DATA with END_STREAM': (id) => [data(id, '', true)],
  'DATA with only padding': (id) => [frame(T.DATA, F.PADDED, id, '020000')],
  'a progress request': (id) => [data(id, PROGRESS)],
  trailers: (id) => [headers(id, [['x-a', 'b']], true)],
  'WINDOW_UPDATE by 1': (id) => [windowUpdate(id, 1)],
  'WINDOW_UPDATE by 2^31-1': (id) => [windowUpdate(id, WINDOW_MAX)],
  PRIORITY: (id) => [frame(T.PRIORITY, 0, id, '0000000310')],
  PUSH_PROMISE: (id) => [frame(T.PUSH_PROMISE, F.END_HEADERS, id, '0000000282')],
  'a frame of an unknown type': (id) => [frame(0x42, 0xff, id, '0102')],
};

/** These would end the watch by themselves, so they go to the other streams. */
const ON_OTHER_STREAMS: Record<string, Frames> = {
  RST_STREAM: (id) => [reset(id)],
  'RST_STREAM with NO_ERROR': (id) => [reset(id, 0)],
  'a request': (id) => [data(id, RANGE)],
  'a request with END_STREAM': (id) => [data(id, RANGE, true)],
  'DATA of 16 KiB': (id) => [data(id, Buffer.alloc(16_384, 0xff))],
  'DATA above the frame size': (id) => [data(id, Buffer.alloc(20_000, 0xff))],
  'WINDOW_UPDATE by 0': (id) => [windowUpdate(id, 0)],
  'the HEADERS of a call': (id) => [headers(id, headersOf('KV/Range'))],
  'malformed HEADERS': (id) => [headers(id, MALFORMED)],
  'HEADERS with too much padding': (id) => [frame(T.HEADERS, F.PADDED | F.END_HEADERS, id, 'ff82')],
  'HEADERS with too much padding, and CONTINUATION': (id) => [
    frame(T.HEADERS, F.PADDED, id, 'ff82'),
    frame(T.CONTINUATION, F.END_HEADERS, id, '80'),
  ],
};

/** These go to stream 0. */
const ON_THE_CONNECTION: Record<string, Frames> = {
  PING: () => [ping()],
  'PING with ACK': () => [frame(T.PING, F.ACK, 0, '0102030405060708')],
  'SETTINGS with ACK': () => [settingsAck],
  'a window of 0': () => [settings([4, 0])],
  'a window of 2^31-1': () => [settings([4, WINDOW_MAX])],
  'two windows, the second too large': () => [settings([4, 1], [4, WINDOW_MAX + 1])],
  'a header table of 0': () => [settings([1, 0])],
  'ENABLE_PUSH of 2': () => [settings([2, 2])],
  'a frame size of 0': () => [settings([5, 0])],
  'a frame size of 2^24': () => [settings([5, 1 << 24])],
  '200 settings': () => [settings(...Array.from({ length: 200 }, (): [number, number] => [3, 100]))],
  'WINDOW_UPDATE by 2^31-1': () => [windowUpdate(0, WINDOW_MAX)],
  GOAWAY: () => [frame(T.GOAWAY, 0, 0, Buffer.alloc(8))],
};

export interface Step {
  readonly text: string;
  /** A step without frames is a pause, in which the server answers and closes streams. */
  readonly frames: readonly Buffer[];
}

/** Chooses a stream, given the id of the latest call. */
type Target = (latest: number) => number;

const near =
  (streams: number): Target =>
  (latest) =>
    Math.max(WATCH_ID + 2, latest + 2 * streams);
const otherStream = fc.oneof(
  { weight: 6, arbitrary: fc.constant(near(0)) },
  { weight: 5, arbitrary: fc.integer({ min: -3, max: 2 }).map(near) },
  { weight: 1, arbitrary: fc.constantFrom<Target>(() => 2, near(500)) },
);
const anyStream = fc.oneof(
  otherStream,
  otherStream,
  fc.constant<Target>(() => WATCH_ID),
);

function stepOf(kinds: Record<string, Frames>, target: fc.Arbitrary<Target>) {
  return fc.record({ kind: fc.constantFrom(...Object.entries(kinds)), target, isCall: fc.constant(kinds === CALLS) });
}

const drawnStep = fc.oneof(
  { weight: 6, arbitrary: stepOf(CALLS, fc.constantFrom(near(1), near(1), near(2))) },
  { weight: 5, arbitrary: stepOf(ON_ANY_STREAM, anyStream) },
  { weight: 5, arbitrary: stepOf(ON_OTHER_STREAMS, otherStream) },
  {
    weight: 3,
    arbitrary: stepOf(
      ON_THE_CONNECTION,
      fc.constant(() => 0),
    ),
  },
  {
    weight: 2,
    arbitrary: stepOf(
      { 'a pause': () => [] },
      fc.constant(() => 0),
    ),
  },
);

export const carelessSequence: fc.Arbitrary<Step[]> = fc
  .array(drawnStep, { minLength: 1, maxLength: 12, size: 'max' })
  .filter((steps) => steps.filter(({ kind: [name] }) => name === 'PING').length <= PINGS_MAX)
  .map((steps) => {
    let latest = WATCH_ID;
    return steps.map(({ kind: [name, framesOf], target, isCall }) => {
      const id = target(latest);
      if (isCall) latest = id;
      return { text: id === 0 ? name : `${name} on stream ${id}`, frames: framesOf(id) };
    });
  });
