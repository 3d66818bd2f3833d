import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import type { ClientHttp2Session } from 'node:http2';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LogLine } from '../../../../src/base/util/interfaces/log.js';
import { memoryLogger } from '../../../../src/base/util/interfaces/log.js';
import type { Rpc } from '../../../../src/base/wire/index.js';
import { Maintenance } from '../../../../src/base/wire/index.js';
import type { RunningMember } from '../../../../src/store/embed/start-member.js';
import { startMember } from '../../../../src/store/embed/start-member.js';
import { fileStatus } from '../../../../src/store/storage/bbolt/index.js';
import { message } from '../../../base/h2/support/wire.js';
import { readerOf } from '../../../store/storage/bbolt/support.js';

const ANY_PORT = ['http://127.0.0.1:0'];
/** The advertised URLs stay the same over a restart. Nobody dials them. */
const CONFIG = {
  advertisePeerUrls: ['http://127.0.0.1:2380'],
  advertiseClientUrls: ['http://127.0.0.1:2379'],
  bcryptCost: 4,
  heartbeatMs: 20,
  electionMs: 200,
};
/** Time after which a call or connection that rightly waits, such as a lock or a watch, is given up, ms. */
export const PATIENCE_MS = 40;
export const DEADLINE_MS = 60_000;
const SHA256_BYTES = 32;

/** A member in this process, with all its ports on loopback, and a client that sends it any bytes. */
export class MemberRig {
  readonly #dir = mkdtempSync(join(tmpdir(), 'keel-fuzz-'));
  readonly #log: LogLine[] = [];
  #session!: ClientHttp2Session;
  running!: RunningMember;

  async start(): Promise<this> {
    this.running = await startMember({
      config: { ...CONFIG, dataDir: join(this.#dir, 'data') },
      listenClientUrls: ANY_PORT,
      listenPeerUrls: ANY_PORT,
      listenMetricsUrls: ANY_PORT,
      auditLogPath: join(this.#dir, 'audit.log'),
      warningUnaryMs: 1,
      logger: memoryLogger(this.#log),
      // Ends the process with the stack, which the runner reports.
      onFatal: (err) =>
        process.nextTick(() => {
          throw err;
        }),
    });
    this.#session = connectHttp2(this.running.clientUrls[0]!).on('error', () => {});
    return this;
  }

  /** Sends messages. @returns the status, or undefined if the call was given up, and the answers */
  call(rpc: Rpc, requests: readonly Buffer[], token: string, ms = DEADLINE_MS) {
    const headers = { ':method': 'POST', ':path': rpc.path, 'content-type': 'application/grpc', te: 'trailers' };
    const stream = this.#session.request(token === '' ? headers : { ...headers, token });
    const chunks: Buffer[] = [];
    let status: string | undefined;
    for (const event of ['response', 'trailers']) {
      stream.on(event, (fields) => {
        if ('grpc-status' in fields) status = `${fields['grpc-status']} ${fields['grpc-message'] ?? ''}`.trim();
      });
    }
    stream.on('data', (chunk: Buffer) => chunks.push(chunk)).on('error', () => {});
    stream.end(Buffer.concat(requests.map((request) => message(request))));
    const timer = setTimeout(() => stream.destroy(), ms);
    return new Promise<{ status: string | undefined; answers: Buffer[] }>((resolve) =>
      stream.on('close', () => {
        clearTimeout(timer);
        const answers: Buffer[] = [];
        for (let rest = Buffer.concat(chunks); rest.length >= 5; rest = rest.subarray(5 + rest.readUInt32BE(1))) {
          answers.push(rest.subarray(5, 5 + rest.readUInt32BE(1)));
        }
        resolve({ status, answers });
      }),
    );
  }

  /** Makes a call that must succeed. @returns its answers */
  async must<Req, Res>(rpc: Rpc<Req, Res>, request: Partial<Req>, token = ''): Promise<Res[]> {
    const { status, answers } = await this.call(rpc as Rpc, [rpc.request.encode(request as never)], token);
    assert.equal(status, '0', `${rpc.name} answered ${status}`);
    return answers.map((answer) => rpc.response.decode(answer));
  }

  /** Sends bytes to a port, and closes the connection soon after an answer begins, or after `ms`. @returns the start of the answer */
  send(url: string, bytes: Buffer, ms: number): Promise<string> {
    const socket = connect(Number(new URL(url).port), '127.0.0.1');
    let answer = '';
    let timer = setTimeout(() => socket.destroy(), ms);
    socket.on('error', () => {}).write(bytes);
    socket.once('data', (chunk) => {
      answer = chunk.toString('latin1', 0, 20);
      clearTimeout(timer);
      timer = setTimeout(() => socket.destroy(), 2);
    });
    return new Promise((resolve) =>
      socket.on('close', () => {
        clearTimeout(timer);
        resolve(answer);
      }),
    );
  }

  /** @throws if a snapshot cannot be taken and read */
  async checkSnapshot(token: string): Promise<void> {
    const blobs = (await this.must(Maintenance.Snapshot, {}, token)).map(({ blob }) => blob);
    fileStatus(readerOf(Buffer.concat(blobs).subarray(0, -SHA256_BYTES)));
  }

  /** @throws if the member has caught an exception since the last check */
  checkLog(): void {
    const caught = this.#log.splice(0).find(({ msg }) => msg.startsWith('failed to serve'));
    if (caught !== undefined) throw `${caught.msg}: ${Object.values(caught.fields).join('\n')}`;
  }

  async stop(): Promise<void> {
    this.#session.destroy();
    await this.running.stop();
  }

  async remove(): Promise<void> {
    await this.stop();
    rmSync(this.#dir, { recursive: true, force: true });
  }
}
