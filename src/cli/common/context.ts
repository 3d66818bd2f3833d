import { existsSync } from 'node:fs';
import { findSrvUrls } from '../../base/dns/srv.js';
import { readAuthorities, readPair } from '../../base/env/tls/files.js';
import { TlsError } from '../../base/env/tls/settings.js';
import { GRPC_CODE_NAMES } from '../../base/go/grpc-codes.js';
import { messageOf } from '../../base/util/thrown.js';
import type { KeelClientOptions, TlsOptions } from '../../client/index.js';
import { KeelClient, KeelError } from '../../client/index.js';
import { badArgs, Exit, Fail } from '../../tools/terminal/fail.js';
import type { Io } from '../../tools/terminal/io.js';
import { askPassword } from '../../tools/terminal/password.js';
import type { Flags } from './flags.js';
import { LOCAL_CLUSTER_FILE } from './globals.js';
import { Printer } from './printers/printer.js';

/** Flags, input and output, client and printer of a command. */
export class Context {
  readonly flags: Flags;
  readonly io: Io;
  /** Number of arguments before `--`; -1 without `--`. */
  readonly dash: number;
  /** Flags and arguments as given, without the command's name. */
  readonly rawArgs: readonly string[];
  /** Is called when the command first prepares a client for its endpoints. A command that only reads a file never does. */
  onFirstClient: ((tls: TlsOptions | null) => void) | null = null;
  #client: KeelClient | null = null;
  #printer: Printer | null = null;
  #discovered: string[] = [];
  #isLocalCluster = false;

  constructor(flags: Flags, io: Io, dash: number, rawArgs: readonly string[]) {
    this.flags = flags;
    this.io = io;
    this.dash = dash;
    this.rawArgs = rawArgs;
  }

  get endpoints(): string[] {
    return this.#discovered.length > 0 ? this.#discovered : this.flags.strings('endpoints');
  }

  /** Looks up the endpoints of --discovery-srv, if it is given. */
  async discover(): Promise<void> {
    const { flags, io } = this;
    const domain = flags.string('discovery-srv');
    if (domain === '') return;
    const urls = await findSrvUrls('etcd-client', flags.string('discovery-srv-name'), domain);
    const ignored = flags.bool('insecure-discovery') ? [] : urls.filter((url) => url.startsWith('http:'));
    for (const url of ignored) io.err(`ignoring discovered insecure endpoint "${url}"\n`);
    this.#discovered = urls.filter((url) => !ignored.includes(url));
    // etcdctl goes on with the default endpoint, which may be another cluster.
    if (this.#discovered.length === 0 && !flags.changed('endpoints')) {
      throw new Fail(Exit.BAD_CONNECTION, `--insecure-discovery=false: ${domain} lists no endpoint with TLS`);
    }
  }

  /** If no endpoint is given, and the default one belongs to the working directory's local cluster, uses all members that run. */
  async findLocalCluster(path: readonly { readonly addressesMember?: boolean }[]): Promise<void> {
    const { flags } = this;
    // With --cluster, the endpoints only list the members.
    const addressesMember =
      path.some((command) => command.addressesMember) && !(flags.changed('cluster') && flags.bool('cluster'));
    if (addressesMember || flags.changed('endpoints') || this.#discovered.length > 0) return;
    if (!existsSync(LOCAL_CLUSTER_FILE)) return;
    const { localEndpoints } = await import('../../cluster/local-endpoints.js');
    this.#discovered = await localEndpoints(LOCAL_CLUSTER_FILE, this.endpoints[0]!);
    this.#isLocalCluster = this.#discovered.length > 0;
  }

  get timeoutMs(): number {
    return this.flags.duration('command-timeout');
  }

  /** Created at first use; connects at the first call. @throws Fail */
  get client(): KeelClient {
    this.#client ??= connect(this.clientOptions());
    return this.#client;
  }

  /** Asks for the password of --user, if it is not given. */
  async askCredentials(io: Io = this.io): Promise<void> {
    const { flags } = this;
    if (!this.needsPassword) return;
    const spec = flags.specs.find(({ name }) => name === 'password');
    if (spec !== undefined) flags.set(spec, await askPassword(io, 'Password: '));
  }

  /** Whether --user is given without a password or a token. */
  get needsPassword(): boolean {
    const { flags } = this;
    const user = flags.string('user');
    const hasSecret = user.includes(':') || flags.changed('password') || flags.string('auth-jwt-token') !== '';
    return user !== '' && !hasSecret;
  }

  get printer(): Printer {
    this.#printer ??= new Printer(this.flags.string('write-out'), this.io, { hex: this.flags.bool('hex') });
    return this.#printer;
  }

  async close(): Promise<void> {
    await this.#client?.close();
  }

  /** @param other endpoint of another cluster, and the prefix of its flags */
  clientOptions(other?: {
    readonly endpoint: string;
    readonly prefix: string;
  }): Omit<KeelClientOptions, 'tls'> & { readonly tls?: TlsOptions } {
    const { flags } = this;
    const prefix = other?.prefix ?? '';
    // Creates the printer, so that an invalid format fails before anything is sent.
    void this.printer;
    const endpoints = other === undefined ? this.endpoints : [other.endpoint];
    if (endpoints.length === 0) throw new Fail(Exit.BAD_CONNECTION, 'etcdclient: no available endpoints');
    const token = other === undefined ? flags.string('auth-jwt-token') : '';
    const auth = token === '' ? credentials(flags, prefix) : null;
    const tls = tlsOptions(flags, prefix);
    if (other === undefined) {
      this.onFirstClient?.(tls);
      this.onFirstClient = null;
    }
    return {
      endpoints,
      ...(this.#isLocalCluster && { balance: 'pinned' }),
      dialTimeoutMs: Math.max(0, flags.duration('dial-timeout')),
      requestTimeoutMs: Math.max(0, this.timeoutMs),
      // grpc-go raises shorter intervals to 10 s.
      keepaliveTimeMs: Math.max(10_000, flags.duration('keepalive-time')),
      keepaliveTimeoutMs: Math.max(0, flags.duration('keepalive-timeout')),
      ...(flags.int('max-request-bytes') > 0 ? { maxRequestBytes: flags.int('max-request-bytes') } : {}),
      ...(flags.int('max-recv-bytes') > 0 ? { maxReceiveBytes: flags.int('max-recv-bytes') } : {}),
      ...(auth === null ? {} : { auth }),
      ...(token === '' ? {} : { token }),
      ...(tls === null ? {} : { tls }),
    };
  }
}

/** @throws Fail if no endpoint is valid */
export function connect(options: KeelClientOptions): KeelClient {
  try {
    return new KeelClient(options);
  } catch (err) {
    throw new Fail(Exit.BAD_CONNECTION, (err as Error).message);
  }
}

function credentials(flags: Flags, prefix: string): { name: string; password: string } | null {
  const user = flags.string(`${prefix}user`);
  if (user === '') return null;
  const given = `${prefix}password`;
  if (flags.changed(given)) return { name: user, password: flags.string(given) };
  const at = user.indexOf(':');
  if (at >= 0) return { name: user.slice(0, at), password: user.slice(at + 1) };
  throw new Fail(Exit.BAD_ARGS, `password missing: use --${prefix}user name:password or --${given}`);
}

/** @throws Fail with etcdctl's text */
function tlsOptions(flags: Flags, prefix: string): TlsOptions | null {
  const path = (name: string): string => {
    const given = flags.string(`${prefix}${name}`);
    if (given === '' && prefix === '' && flags.changed(name))
      throw badArgs(`empty string is passed to --${name} option`);
    return given;
  };
  const certFile = path('cert');
  const keyFile = path('key');
  const caFile = path('cacert');
  if ((certFile === '') !== (keyFile === '')) {
    throw badArgs(`KeyFile and CertFile must both be present[key: ${keyFile}, cert: ${certFile}]`);
  }
  try {
    const pair = readPair(certFile, keyFile);
    const ca = readAuthorities(caFile);
    // As in etcdctl, --insecure-skip-tls-verify then has no effect.
    if (certFile === '' && caFile === '' && flags.bool(`${prefix}insecure-transport`)) return null;
    return { ...ca, ...pair, insecureSkipVerify: flags.bool('insecure-skip-tls-verify') };
  } catch (err) {
    if (err instanceof TlsError) throw badArgs(err.message);
    throw err;
  }
}

/** Formats an error as etcdctl does: etcd's texts as they are, all others as a gRPC status. */
export function errorText(err: unknown): string {
  if (!(err instanceof KeelError)) return messageOf(err);
  if (/^(etcdserver|mvcc|auth|election|mutex): /.test(err.message)) return err.message;
  // logLastFailure has logged the cause.
  if (err.code === 'ERR_DEADLINE_EXCEEDED') return 'context deadline exceeded';
  return statusText(err);
}

/** Formats a status as Go does. */
export function statusText(err: KeelError): string {
  return `rpc error: code = ${GRPC_CODE_NAMES[err.grpcCode] ?? 'Unknown'} desc = ${err.message}`;
}

/** Awaits a call. An error ends the command with `exitCode`. */
export async function orFail<T>(promise: Promise<T>, exitCode: number = Exit.ERROR): Promise<T> {
  try {
    return await promise;
  } catch (err) {
    if (err instanceof Fail) throw err;
    if (err instanceof KeelError) throw new Fail(exitCode, errorText(err));
    throw err;
  }
}
