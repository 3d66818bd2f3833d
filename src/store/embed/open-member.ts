/** Opens a member's data directory: at the start, and again when its lost files are back. */
import type { LostFiles } from '../../base/env/disk/lost-files.js';
import type { RealEnv } from '../../base/env/real-env.js';
import type { CertificateExpiries } from '../../base/env/tls/index.js';
import type { Member, MemberConfig } from '../server/index.js';
import { openMember, TlsWait } from '../server/index.js';
import { ListenError } from './listen-url.js';
import type { PeerAddresses, TlsOptions } from './listeners.js';
import { reservePeerPorts } from './listeners.js';
import { localAddressOf } from './local-address.js';

/** A member with its environment, which listens for peers and has not been started yet. */
export interface OpenedMember {
  readonly env: RealEnv;
  readonly member: Member;
  readonly tlsWait: TlsWait;
}

export function open(
  env: RealEnv,
  config: MemberConfig,
  peers: PeerAddresses,
  options: Parameters<typeof openMember>[4] = {},
): Promise<Member> {
  return new Promise((resolve, reject) => {
    const opened = (err: Error | null, member: Member | null): void => {
      if (member !== null) resolve(member);
      else reject(err ?? new Error('the member could not be opened'));
    };
    openMember(env, config, opened, peers.addresses, options);
  });
}

export async function listenPeers(member: Member, { addresses }: PeerAddresses): Promise<void> {
  for (const address of addresses) {
    const err = await new Promise<Error | null>((resolve) => member.listen(address, resolve));
    if (err !== null) throw new ListenError('tcp', address, err);
  }
}

export interface Reopening {
  readonly makeEnv: () => RealEnv;
  readonly config: MemberConfig;
  /** The URLs that the first start has bound. */
  readonly peerUrls: readonly string[];
  readonly peerTls: TlsOptions;
  readonly expiries: CertificateExpiries;
}

/**
 * Opens the files of a closed member again, as a start after a crash does. The new member gets a new environment, so that the old one
 * goes on rejecting whatever is left of the closed member.
 * @throws the error of the start. Nothing new is left open then
 */
export async function reopen(lost: LostFiles, reopening: Reopening): Promise<OpenedMember> {
  const { makeEnv, config, peerUrls, peerTls, expiries } = reopening;
  const env = makeEnv();
  const { guard } = env.disk;
  let member: Member | undefined;
  const mustBeBack = async (): Promise<void> => {
    if ((await lost.findAbsence()) !== null) throw new Error(`${config.dataDir} was moved again, or overwritten`);
  };
  try {
    // Pin first and compare again, so that one of the two guards notices if a part is replaced at any moment.
    const unpinLent = lost.lendTo(guard);
    await mustBeBack();
    const peers = await reservePeerPorts(env, peerUrls, peerTls, config.dataDir, expiries);
    env.net.dialFrom(localAddressOf(config, env.log));
    lost.unpinReplacedAtOpen();
    member = await open(env, config, peers, { reopens: true });
    await listenPeers(member, peers);
    // The new member knows only the ends that it has found, which may be those of a copy that came while it opened.
    await mustBeBack();
    if (guard.check() !== null) throw guard.loss;
    unpinLent();
    return { env, member, tlsWait: new TlsWait(env, config) };
  } catch (err) {
    // A part that was moved again may show first as damage.
    const reason = guard.check() ?? err;
    await new Promise<void>((done) => (member === undefined ? done() : member.stop(done)));
    await new Promise<void>((done) => env.close(done));
    throw reason;
  }
}
