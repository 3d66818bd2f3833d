import type { Admission, ClientMonitor } from '../memory/index.js';
import { SendWindow } from '../memory/index.js';
import { CallTable } from '../util/collections/call-table.js';
import { RingBuffer } from '../util/collections/ring-buffer.js';
import type { Clock } from '../util/interfaces/env.js';
import { Budget } from './budget.js';
import { ByteCounts } from './byte-counts.js';
import { ConnectionTimers } from './connection-timers.js';
import type { CutOff, Reason } from './cut-off.js';
import type { DeadlineWheel } from './deadline-wheel.js';
import type { ErrorCode } from './error-code.js';
import { ErrorCode as Code } from './error-code.js';
import { INT31_MAX, WINDOW_DEFAULT } from './frame.js';
import type { Runnable } from './grpc/grpc-stream.js';
import { ResponseBlocks } from './grpc/response-blocks.js';
import type { Handlers } from './handlers.js';
import { HpackEncoder } from './hpack/encoder.js';
import type { Inflow } from './inflow.js';
import type { Limits } from './limits.js';
import { RAPID_MS, STREAM_BYTES } from './limits.js';
import type { PingAcksOwner } from './ping-acks.js';
import { PingAcks } from './ping-acks.js';
import { PingRule } from './ping-rule.js';
import type { ReceiverOwner } from './receiver.js';
import { Receiver } from './receiver.js';
import type { SenderOwner } from './sender.js';
import { Sender } from './sender.js';
import { openingFrames, PeerSettings } from './settings.js';
import type { WriteSlab } from './slab.js';
import type { Socket, SocketListener } from './socket.js';
import type { Stream } from './stream.js';
import { StreamHistory } from './stream-history.js';

/** Server as a connection sees it. */
export interface ConnectionHost {
  readonly limits: Limits;
  readonly clock: Clock;
  readonly wheel: DeadlineWheel;
  readonly handlers: Handlers;
  readonly slab: WriteSlab;
  readonly inflow: Inflow;
  readonly admission: Admission;
  readonly monitor: ClientMonitor;
  /** Calls `turn` at the end of this turn of the event loop. */
  schedule(connection: Connection): void;
  /** Called with the reason when a client is cut off. */
  onCutOff(cutOff: CutOff): void;
  /** Called with an exception that was thrown while a connection was served. The connection then ends. */
  onError(err: Error, remote: string): void;
  /** Called when the connection is closed. */
  closed(connection: Connection): void;
}

/** Payloads of our pings: for keepalive, and to learn that the client has seen our GOAWAY. */
const KEEPALIVE_PING = Buffer.from('keelping', 'latin1');
const DRAIN_PING = Buffer.from('keelgone', 'latin1');
const NOTHING: Buffer = Buffer.alloc(0);

/**
 * HTTP/2 connection from its first byte:
 *
 *   open -> draining  GOAWAY with the largest id and a ping; after its ack, GOAWAY with the last id
 *        -> closing   nothing is read any more; queued bytes are sent, and the client may close first
 *        -> closed
 *
 * The receiver changes state, handlers queue responses, and `turn` writes once for all that happened in a turn.
 */
export class Connection implements SocketListener, ReceiverOwner, SenderOwner, PingAcksOwner {
  readonly limits: Limits;
  readonly clock: Clock;
  readonly wheel: DeadlineWheel;
  readonly handlers: Handlers;
  readonly admission: Admission;
  readonly inFlight: SendWindow;
  readonly monitor: ClientMonitor;
  readonly peer = new PeerSettings();
  readonly encoder = new HpackEncoder();
  readonly blocks = new ResponseBlocks(this.encoder);
  readonly streams = new CallTable<Stream>();
  readonly history = new StreamHistory();
  readonly pings: PingRule;
  readonly sender: Sender;
  readonly idleFrames: Budget;
  /** Budget for calls cancelled early. */
  readonly resets: Budget;
  readonly bytes = new ByteCounts();

  recvWindow: number;
  /** Bytes that the next WINDOW_UPDATE of the connection gives back. */
  #recvCredit = 0;

  /** `turn` is scheduled. Set by the server. */
  isScheduled = false;

  readonly #host: ConnectionHost;
  readonly #socket: Socket;
  readonly #receiver: Receiver;
  readonly #timers: ConnectionTimers;
  readonly #pingAcks = new PingAcks(this);
  /** Bytes received after this turn's time was used up, or while the server had no room for them. */
  #inbox = NOTHING;
  readonly #awake: Stream[] = [];
  readonly #held = new RingBuffer<Runnable>(4);
  /** Streams that get their `onDrain` after this turn's write. */
  readonly #drained: Stream[] = [];

  #state: 'open' | 'closing' | 'closed' = 'open';
  #settingsAcked = false;
  /** 0: no GOAWAY sent; 1: the first one, as a warning; 2: the final one. */
  #goaways = 0;
  /** Last stream id of the final GOAWAY; -1: not sent yet. */
  #finalStreamId = -1;

  constructor(host: ConnectionHost, socket: Socket) {
    this.#host = host;
    this.#socket = socket;
    this.limits = host.limits;
    this.clock = host.clock;
    this.wheel = host.wheel;
    this.handlers = host.handlers;
    this.admission = host.admission;
    this.inFlight = new SendWindow(host.monitor, this.remote, () => (socket.reset ? socket.reset() : socket.destroy()));
    this.monitor = host.monitor;
    const now = host.clock.now();
    this.#timers = new ConnectionTimers(this.limits, now);
    this.pings = new PingRule(this.limits);
    this.idleFrames = new Budget(this.limits.idleFramesMax, this.limits.idleFramesPerSecond, now);
    this.resets = new Budget(this.limits.resetsMax, this.limits.resetsPerSecond, now);
    this.recvWindow = Math.max(this.limits.connectionWindowBytes, WINDOW_DEFAULT);
    this.sender = new Sender(this);
    this.#receiver = new Receiver(this);
  }

  open(initialBytes: Buffer | null): void {
    this.sender.bytes(openingFrames(this.limits));
    this.schedule();
    this.#socket.listen(this);
    if (initialBytes !== null && initialBytes.length > 0) this.onData(initialBytes);
  }

  get isOpen(): boolean {
    return this.#state === 'open';
  }

  /** A client assumes the default window until it has our SETTINGS (section 6.9.3). */
  get streamWindow(): number {
    return Math.max(this.limits.streamWindowBytes, this.#settingsAcked ? 0 : WINDOW_DEFAULT);
  }

  get refusesStreams(): boolean {
    return this.#goaways === 2;
  }

  /** Memory of this connection's requests and streams. */
  get inboundBytes(): number {
    return (
      this.#receiver.partialFrameBytes + this.bytes.partial + this.bytes.requests + this.streams.size * STREAM_BYTES
    );
  }

  /** Above the connection's bound each stream keeps an equal part of it, so that an unread stream stops no other. */
  get streamRoom(): number {
    const { streamPendingBytesMax, connectionPendingBytesMax } = this.limits;
    if (this.bytes.pending <= connectionPendingBytesMax) return streamPendingBytesMax;
    return Math.min(streamPendingBytesMax, connectionPendingBytesMax / this.streams.size);
  }

  get turnAt(): number {
    return this.#host.inflow.turnAt;
  }

  get socket(): Socket {
    return this.#socket;
  }

  get remote(): string {
    return this.#socket.remote ?? '';
  }

  get certificateName(): string {
    return this.#socket.certificateName ?? '';
  }

  // --- called by the socket ---

  onData(chunk: Buffer): void {
    const { inflow } = this.#host;
    const hasTime = inflow.isOpen;
    if (hasTime && this.admission.admits(chunk.length)) return this.#take(chunk);
    this.#inbox = chunk;
    this.#socket.pause();
    if (hasTime) this.admission.wait(this.#takeInbox);
    else inflow.wait(this);
  }

  takeHeld(): void {
    if (this.admission.admits(this.#inbox.length)) this.#takeInbox();
    else this.admission.wait(this.#takeInbox);
  }

  readonly #takeInbox = (): void => {
    this.#take(this.#inbox);
    this.#inbox = NOTHING;
    this.#socket.resume();
  };

  #take(chunk: Buffer): void {
    if (this.#state !== 'open') return;
    this.#timers.heard();
    try {
      this.#receiver.feed(chunk);
    } catch (err) {
      return this.broke(err as Error);
    }
    if (this.sender.controlBytes > this.limits.controlBytesMax && this.#socket.full) {
      this.fail(Code.ENHANCE_YOUR_CALM, 'too many frames to answer and none read', 'unread');
    }
  }

  onDrain(): void {
    if (this.#state === 'closed') return;
    if (this.#timers.wasWriteSlow(this.clock.now())) {
      this.sender.slowDown();
      // The system had to wait for room, so the client lives, even if our ping is still behind the data.
      this.#timers.heard();
    }
    this.schedule();
  }

  /** Treats a client that closed its side as gone: it cannot renew a window any more. */
  onEnd(): void {
    if (this.#state === 'closed') return;
    if (this.#state === 'open') this.#close();
    this.#socket.destroy();
  }

  onClose(): void {
    if (this.#state === 'closed') return;
    this.#state = 'closed';
    this.inFlight.close();
    this.#disposeStreams();
    this.#host.closed(this);
  }

  // --- called by streams ---

  schedule(): void {
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.#host.schedule(this);
  }

  makeReady(stream: Stream): void {
    this.sender.enter(stream);
    this.schedule();
  }

  wake(stream: Stream): void {
    this.#awake.push(stream);
    this.schedule();
  }

  dispatch(call: Runnable): void {
    if (this.bytes.unaryResponses <= this.limits.holdCallsBytes && this.#held.length === 0) call.run();
    else this.#held.push(call);
  }

  streamDrained(stream: Stream): void {
    stream.isFull = false;
    this.#drained.push(stream);
  }

  streamEnded(stream: Stream): void {
    this.resets.give(1);
    this.#forget(stream);
  }

  idleFrame(name: string, cost = 1): void {
    if (!this.idleFrames.take(this.clock, cost)) {
      this.fail(Code.ENHANCE_YOUR_CALM, `too many ${name} frames that no call asks for`, 'frames');
    }
  }

  chargeReset(): void {
    if (!this.resets.take(this.clock)) {
      this.fail(Code.ENHANCE_YOUR_CALM, 'too many streams cancelled as soon as they were opened', 'cancellations');
    }
  }

  resetStream(id: number, code: ErrorCode): void {
    const stream = this.streams.get(id);
    this.sender.reset(id, code);
    this.schedule();
    if (stream === undefined) return;
    this.#forget(stream);
    this.chargeReset();
  }

  /** Charges nothing once there was a response, or the client has waited for one. */
  streamCancelled(stream: Stream): void {
    this.#forget(stream);
    if (!stream.answered && ((this.turnAt - stream.openedAt) | 0) < RAPID_MS) this.chargeReset();
  }

  #forget(stream: Stream): void {
    if (stream.closed) return;
    if (!stream.remoteEnded) {
      this.bytes.late = Math.min(this.bytes.late + stream.recvWindow, this.limits.connectionWindowBytes);
    }
    this.streams.delete(stream.id);
    this.wheel.remove(stream);
    stream.dispose();
    stream.onClosed();
    if (this.streams.size === 0) this.#streamless();
  }

  #streamless(): void {
    this.#timers.becameIdle(this.clock.now());
    if (this.#goaways === 2) this.schedule();
  }

  // --- windows ---

  /** Gives back half a window at a time: an update per message would double the frames. */
  credit(stream: Stream, bytes: number): void {
    if (stream.remoteEnded || stream.closed) return;
    stream.recvCredit += bytes;
    if (stream.recvCredit * 2 < this.limits.streamWindowBytes || stream.waitsForRoom) return;
    this.sender.windowUpdate(stream.id, stream.recvCredit);
    stream.recvWindow += stream.recvCredit;
    stream.recvCredit = 0;
    this.schedule();
  }

  creditConnection(bytes: number): void {
    this.#recvCredit += bytes;
    this.renewWindow();
  }

  renewWindow(): void {
    if (this.#recvCredit * 2 < this.limits.connectionWindowBytes || this.bytes.unread > this.limits.unreadBytesMax)
      return;
    this.sender.windowUpdate(0, this.#recvCredit);
    this.recvWindow += this.#recvCredit;
    this.#recvCredit = 0;
    this.schedule();
  }

  // --- the end ---

  settingsAcked(): void {
    this.#settingsAcked = true;
  }

  pingAcked(opaque: Buffer): void {
    if (this.#goaways === 1 && opaque.equals(DRAIN_PING)) this.#sayLast();
    this.sender.probeAcked(opaque);
    if (this.sender.hasWork) this.schedule();
  }

  fail(code: ErrorCode, text: string, reason: Reason = 'protocol'): void {
    if (this.#state !== 'open') return;
    this.#host.onCutOff({ remote: this.remote, reason, text });
    this.#sendFinalGoaway(code, text);
    this.#close();
  }

  /** Ends the connection after an exception, which may have left it in any state. */
  broke(err: Error): void {
    this.#host.onError(err, this.remote);
    this.#socket.destroy();
    if (this.#state === 'open') this.#close();
  }

  /** Sends GOAWAY, lets calls finish, and closes. Idempotent. */
  drain(): void {
    if (this.#state !== 'open' || this.#goaways > 0) return;
    this.#goaways = 1;
    this.#timers.drainBegan(this.clock.now());
    // Requests in flight still count. The ack of the ping shows that no more will come (section 6.8).
    this.sender.goaway(INT31_MAX, Code.NO_ERROR, '');
    this.sender.ping(DRAIN_PING);
    this.schedule();
  }

  /** Sends the final GOAWAY. Its last stream id must never grow. */
  #sendFinalGoaway(code: ErrorCode, text: string): void {
    if (this.#finalStreamId < 0) this.#finalStreamId = this.history.lastId;
    this.sender.goaway(this.#finalStreamId, code, text);
  }

  #sayLast(): void {
    this.#goaways = 2;
    this.#sendFinalGoaway(Code.NO_ERROR, '');
    this.schedule();
  }

  /** Ends the connection now, with all open calls. */
  destroy(code: ErrorCode = Code.NO_ERROR): void {
    if (this.#state === 'open') {
      this.#sendFinalGoaway(code, '');
      this.#close();
      this.#flush();
    }
    this.#socket.destroy();
  }

  #close(): void {
    this.#state = 'closing';
    this.#timers.closeBegan(this.clock.now());
    this.sender.clear();
    this.#disposeStreams();
    this.schedule();
  }

  #disposeStreams(): void {
    this.#pingAcks.done();
    this.#held.clear();
    this.#drained.length = 0;
    this.#awake.length = 0;
    for (const stream of [...this.streams.values()]) {
      this.streams.delete(stream.id);
      this.wheel.remove(stream);
      stream.dispose();
      stream.onClosed();
    }
  }

  // --- time ---

  /** Writes everything queued in this turn. Called by the server. */
  turn(): void {
    if (this.#state === 'closed') return;
    if (this.#state === 'open') {
      for (let i = 0; i < this.#awake.length; i++) if (!this.#awake[i]!.closed) this.#awake[i]!.onWake();
      this.#awake.length = 0;
      this.#runHeld();
    }
    if (this.#socket.full) return;
    this.#flush();
    if (this.#state === 'closing') return this.#socket.end();
    this.#notifyDrained();
    this.#maybeFinish();
    const mayRun = this.#held.length > 0 && this.bytes.unaryResponses <= this.limits.holdCallsBytes;
    if (mayRun || (this.sender.hasWork && !this.#socket.full)) this.schedule();
  }

  #runHeld(): void {
    while (this.#held.length > 0 && this.bytes.unaryResponses <= this.limits.holdCallsBytes) {
      this.#held.shift()?.run();
    }
  }

  #flush(): void {
    const { sender } = this;
    const hasControl = sender.controlBytes > 0;
    const stays = hasControl && (sender.hasWork ? this.#pingAcks.stay() : this.#pingAcks.wait());
    if (!sender.hasWork && (stays || !hasControl)) return;
    if (hasControl && !stays) this.#pingAcks.done();
    const { slab } = this.#host;
    slab.begin();
    if (!stays) sender.gatherControl(slab);
    this.bytes.sent += sender.gather(slab);
    const { bytes } = slab;
    if (bytes === 0) return;
    slab.done(this.#socket.write(slab.chunks()));
    if (this.#socket.full) this.#timers.socketFilled(this.clock.now());
  }

  /** Lets blocked handlers send again. */
  #notifyDrained(): void {
    for (const stream of this.#drained) if (!stream.closed) stream.onDrain();
    this.#drained.length = 0;
  }

  /** Closes once the last call is over and no new one can come. */
  #maybeFinish(): void {
    if (this.streams.size > 0 || this.sender.hasWork || this.#state !== 'open') return;
    if (this.#goaways === 2) this.#close();
  }

  /** Called by the server about once a second. */
  tick(now: number): void {
    if (this.#state === 'closing' && this.#timers.isCloseOverdue(now)) return this.#socket.destroy();
    if (this.#state !== 'open') return;
    if (this.#goaways === 1 && this.#timers.isDrainPingOverdue(now)) this.#sayLast();
    if (this.#lateBeginning(now)) return;
    this.bytes.tick();
    for (const stream of this.streams.values()) if (stream.pendingBytes > 0) this.monitor.track(stream.reader);
    this.#keepAlive(now);
    if (this.streams.size === 0 && this.#timers.isIdleTooLong(now)) this.drain();
  }

  #lateBeginning(now: number): boolean {
    // etcd never waits for the acknowledgement, so a call ends the handshake too.
    if (!this.#settingsAcked && this.history.lastId === 0 && this.#timers.isHandshakeOverdue(now)) {
      this.fail(Code.SETTINGS_TIMEOUT, 'SETTINGS were not acknowledged', 'silence');
      return true;
    }
    if (this.#timers.checkHeader(this.#receiver.isHeaderUnfinished, now) === 'overdue') {
      this.fail(Code.ENHANCE_YOUR_CALM, 'a header block that does not end', 'silence');
      return true;
    }
    return false;
  }

  #keepAlive(now: number): void {
    const due = this.#timers.checkKeepalive(now);
    if (due === 'overdue') {
      this.#socket.destroy();
    } else if (due === 'ping') {
      this.sender.ping(KEEPALIVE_PING);
      this.schedule();
    }
  }
}
