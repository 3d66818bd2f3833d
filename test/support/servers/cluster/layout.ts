import { join } from 'node:path';
import { freePorts } from '../../network/ports.js';
import type { StoreKind } from '../../programs/binaries.js';
import { findProgram, missingProgram } from '../../programs/binaries.js';
import type { CertFiles } from '../../tls/certificates.js';
import { Authority } from '../../tls/certificates.js';
import type { MemberSpec } from '../member-process.js';
import { MemberProcess } from '../member-process.js';
import type { ClusterOptions, Kind, Launch } from './options.js';
import { isEtcd } from './options.js';

const LOOPBACK = '127.0.0.1';

/** A member's addresses and folders. */
export interface Location {
  name: string;
  clientPort: number;
  peerPort: number;
  /** host:port of the client listener. */
  endpoint: string;
  clientUrl: string;
  /** host:port of a second client listener with TLS, where a certificate was given. */
  tlsEndpoint: string | undefined;
  metricsUrl: string | undefined;
  listenPeerUrl: string;
  /** The URL that the other members dial. */
  peerUrl: string;
  dataDir: string;
  walDir: string | undefined;
}

export interface Member extends Location {
  readonly kind: StoreKind;
  /** The flags that a server shares with `snapshot restore`. */
  readonly identity: readonly string[];
  readonly initialState: 'new' | 'existing';
  /** False while clients should leave it alone, as they do a learner. */
  isServing: boolean;
  process: MemberProcess;
}

/** The certificate that all members show, and the authority that has signed it. */
export interface Pki extends CertFiles {
  readonly authority: Authority;
}

/** Turns a cluster's options into the addresses, folders and command lines of its members. */
export class Layout {
  readonly options: ClusterOptions;
  readonly dir: string;
  /** The names of the first members. */
  readonly founders: readonly string[];
  #pki: Pki | undefined;

  constructor(options: ClusterOptions, dir: string) {
    this.options = options;
    this.dir = dir;
    const length = options.kinds?.length ?? options.size ?? 3;
    this.founders = options.names ?? Array.from({ length }, (_, i) => `m${i + 1}`);
  }

  get pki(): Pki {
    if (!this.#pki) {
      const authority = Authority.make('cluster ca', join(this.dir, 'pki'));
      this.#pki = { authority, ...authority.issue('member', { commonName: 'member', hosts: [LOOPBACK] }) };
    }
    return this.#pki;
  }

  hasTls(side: 'clients' | 'peers'): boolean {
    return this.options.tls === side || this.options.tls === 'both';
  }

  async locate(name: string): Promise<Location> {
    const { certificate, metricsListener } = this.options;
    const place = this.options.place?.(name, this.dir) ?? {};
    const { clientHost = LOOPBACK, peerHost = LOOPBACK } = place;
    const clientPort = place.clientPort ?? (await freePort());
    const peerPort = place.peerPort ?? (await freePort());
    const endpoint = `${clientHost}:${clientPort}`;
    const listenPeerUrl = `${this.hasTls('peers') ? 'https' : 'http'}://${peerHost}:${peerPort}`;
    return {
      name,
      clientPort,
      peerPort,
      endpoint,
      clientUrl: `${this.hasTls('clients') ? 'https' : 'http'}://${endpoint}`,
      tlsEndpoint: certificate ? `${clientHost}:${await freePort()}` : undefined,
      metricsUrl: metricsListener ? `http://${clientHost}:${await freePort()}` : undefined,
      listenPeerUrl,
      peerUrl: place.peerUrl ?? listenPeerUrl,
      dataDir: place.dataDir ?? join(this.dir, `${name}.data`),
      walDir: place.walDir,
    };
  }

  /** @param all the members that it is told of, with itself among them */
  member(own: Location, kind: Kind, all: readonly Location[], initialState: Member['initialState']): Member {
    const { membersFile } = this.options;
    const initialCluster = all.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join();
    const identity = [
      ...['--name', own.name, '--data-dir', own.dataDir],
      ...(own.walDir ? ['--wal-dir', own.walDir] : []),
      ...['--initial-advertise-peer-urls', own.peerUrl],
      ...(membersFile ? ['--members-file', join(this.dir, membersFile)] : ['--initial-cluster', initialCluster]),
      ...['--initial-cluster-token', this.options.token ?? `test-${process.pid}-${all[0]!.clientPort}`],
    ];
    const settings = { ...own, identity, initialState };
    return {
      ...settings,
      isServing: true,
      process: this.process(settings, kind),
      get kind() {
        return this.process.spec.kind;
      },
    };
  }

  /** Makes a member's process, and does not start it. */
  process(member: Settings, kind: Kind, launch: Launch = {}): MemberProcess {
    const { options } = this;
    const { name } = member;
    return new MemberProcess({
      name,
      ...this.#program(name, kind),
      logFile: join(this.dir, 'logs', `${name}.log`),
      nodeArgs: options.nodeArgs ?? [],
      wrapper: options.wrapper?.(name) ?? [],
      ...launch,
      flags: [...this.#flags(member, kind), ...(launch.flags ?? [])],
      env: { ...options.env, ...(options.lossyDisk ? { KEEL_TEST_LOSSY_DISK: '1' } : {}), ...launch.env },
    });
  }

  #program(name: string, kind: Kind): Pick<MemberSpec, 'kind' | 'etcd' | 'program'> {
    const { options } = this;
    if (isEtcd(kind)) return { kind: 'etcd', etcd: kind === 'etcd' ? options.etcd : kind };
    if (kind === 'keel') {
      const program = options.programs?.[this.founders.indexOf(name)] ?? options.program;
      return { kind, ...(program && { program }) };
    }
    const program = findProgram(kind);
    if (!program) throw new Error(missingProgram(kind));
    return { kind: 'keel', program };
  }

  #flags(member: Settings, kind: Kind): string[] {
    const { options } = this;
    const urls = [member.clientUrl, ...(member.tlsEndpoint ? [`https://${member.tlsEndpoint}`] : [])].join();
    return [
      ...['--listen-client-urls', urls, '--advertise-client-urls', urls],
      ...['--listen-peer-urls', member.listenPeerUrl],
      ...(member.metricsUrl ? ['--listen-metrics-urls', member.metricsUrl] : []),
      ...member.identity,
      ...['--initial-cluster-state', member.initialState],
      ...this.#tlsFlags(),
      ...['--heartbeat-interval', String(options.heartbeatMs ?? 50)],
      ...['--election-timeout', String(options.electionMs ?? (this.founders.length === 1 ? 500 : 2000))],
      ...(options.snapshotCount ? ['--snapshot-count', String(options.snapshotCount)] : []),
      // Fifty clients that sign in at once would keep two cores busy for seconds at the default cost.
      ...(options.users ? ['--bcrypt-cost=4'] : []),
      ...(options.flags ?? []),
      ...(isEtcd(kind) ? [] : (options.keelFlags ?? [])),
    ];
  }

  #tlsFlags(): string[] {
    const forClients = this.hasTls('clients') ? this.pki : this.options.certificate;
    const flags = forClients ? ['--cert-file', forClients.cert, '--key-file', forClients.key] : [];
    if (this.options.clientCertAuth) flags.push('--client-cert-auth', '--trusted-ca-file', this.pki.authority.caFile);
    return this.hasTls('peers') ? [...flags, ...peerTlsFlags(this.pki), '--peer-client-cert-auth'] : flags;
  }
}

type Settings = Location & Pick<Member, 'identity' | 'initialState'>;

export function peerTlsFlags({ cert, key, authority }: Pki): string[] {
  return ['--peer-cert-file', cert, '--peer-key-file', key, '--peer-trusted-ca-file', authority.caFile];
}

async function freePort(): Promise<number> {
  return (await freePorts(1))[0]!;
}
