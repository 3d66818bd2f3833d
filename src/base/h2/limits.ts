/** Limits of a server, in bytes and milliseconds. Every field has a default below. */
export interface Limits {
  /** Largest gRPC message from a client, decompressed. */
  readonly messageBytesMax: number;
  /** Open calls per connection; 0: not announced to clients, and bounded only to protect memory. */
  readonly concurrentStreamsMax: number;
  /** SETTINGS_MAX_HEADER_LIST_SIZE. A request beyond it is answered with 431. */
  readonly headerListBytesMax: number;
  /** Bounds of an undecoded header block: its bytes and its frames. Beyond them the connection ends. */
  readonly headerBlockBytesMax: number;
  readonly headerFramesMax: number;
  /** Receive windows of a stream and of a connection. */
  readonly streamWindowBytes: number;
  readonly connectionWindowBytes: number;
  /** Unread bytes of streams that do not ask for them, above which the connection's window is not renewed. */
  readonly unreadBytesMax: number;
  /** Bytes of incomplete messages over all calls of a connection. Beyond it the call is refused. */
  readonly partialBytesMax: number;
  /** Bytes queued on one stream above which `send` returns false; and on one connection, above which streams get less. */
  readonly streamPendingBytesMax: number;
  readonly connectionPendingBytesMax: number;
  /** Bytes of unary responses queued on a connection above which its next unary calls wait. */
  readonly holdCallsBytes: number;
  /** Memory for the requests of all connections. A server with no monitor of its owner has as much for unsent responses. */
  readonly serverBytesMax: number;
  /** Bytes of control frames queued for a client that does not read. Beyond it the connection ends. */
  readonly controlBytesMax: number;
  /** Time for a client to acknowledge SETTINGS or to make a call; and for the first SETTINGS or a header block to be complete. */
  readonly settingsTimeoutMs: number;
  readonly headerTimeoutMs: number;
  /** Time after which a connection without calls is closed; 0: never. */
  readonly idleMs: number;
  /** Silence of a client after which we ping, and the time it has to answer. */
  readonly keepaliveIntervalMs: number;
  readonly keepaliveTimeoutMs: number;
  /** Shortest interval of a client's pings, with and without an open call. A shorter one is a strike. */
  readonly pingMinMs: number;
  readonly pingMinIdleMs: number;
  /** Control frames beyond those that calls pay for (CONTROL_FRAMES_PER_CALL): burst, and rate per second. */
  readonly idleFramesMax: number;
  readonly idleFramesPerSecond: number;
  /** Calls that a client may cancel early, beyond those that it lets finish: burst, and rate per second. */
  readonly resetsMax: number;
  readonly resetsPerSecond: number;
}

const TWO_HOURS_MS = 2 * 60 * 60 * 1000;

/** Keepalive and ping limits are etcd's defaults. */
export const LIMITS: Limits = {
  messageBytesMax: 2 << 20,
  concurrentStreamsMax: 0,
  headerListBytesMax: 64 << 10,
  headerBlockBytesMax: 64 << 10,
  headerFramesMax: 16,
  streamWindowBytes: 1 << 20,
  connectionWindowBytes: 8 << 20,
  unreadBytesMax: 16 << 20,
  partialBytesMax: 256 << 20,
  streamPendingBytesMax: 256 << 10,
  connectionPendingBytesMax: 8 << 20,
  holdCallsBytes: 16 << 20,
  serverBytesMax: 512 << 20,
  controlBytesMax: 64 << 10,
  settingsTimeoutMs: 10_000,
  headerTimeoutMs: 10_000,
  idleMs: 0,
  keepaliveIntervalMs: TWO_HOURS_MS,
  keepaliveTimeoutMs: 20_000,
  pingMinMs: 5_000,
  pingMinIdleMs: TWO_HOURS_MS,
  idleFramesMax: 50_000,
  idleFramesPerSecond: 100,
  resetsMax: 5_000,
  resetsPerSecond: 200,
};

/** Turns off gRPC's rule for pings, which Go's HTTP/2 server does not have. The budget for control frames still bounds them. */
export const NO_PING_RULE = { pingMinMs: 0, pingMinIdleMs: 0 } as const;

/**
 * The number of control frames that a client earns with each request, and with each DATA frame that it receives. gRPC's C
 * library, which sends the most, needs five: two updates of the stream's window, two of the connection's, and a ping.
 */
export const CONTROL_FRAMES_PER_CALL = 8;
/** A smaller DATA frame earns no control frames unless it ends the response, so opening a window byte by byte earns nothing. */
export const CREDITED_FRAME_BYTES_MIN = 1 << 10;
/** Age from which a call may be cancelled at no charge. */
export const RAPID_MS = 50;

/** Largest frame that is accepted, as in Go's HTTP/2 server. Clients are told the default of 16 KiB. */
export const RECEIVED_FRAME_BYTES_MAX = 1 << 20;
/** gRPC for Go lets a client open the connection's window beyond 2^31-1. Hundreds of such updates are a flood. */
export const SEND_WINDOW_MAX = 2 ** 40;

/** Approximate memory of an open call beside its messages. */
export const STREAM_BYTES = 1 << 10;

/** Streams per connection if no limit is set. A call takes about a kilobyte before its handler sees it. */
export const STREAMS_MAX = 1 << 20;
