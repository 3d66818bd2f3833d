import { isIP } from 'node:net';
import type { Logger } from '../../base/util/interfaces/log.js';
import { hostOfUrl, isEveryAddress, isLoopback } from '../../base/util/net/addresses.js';
import type { MemberConfig } from '../server/index.js';

/** Chooses the source address for connections to peers, as etcd's `InferLocalAddr` does. @returns '' if the kernel chooses it */
export function localAddressOf({ setMemberLocalAddr, advertisePeerUrls }: MemberConfig, logger: Logger): string {
  if (!setMemberLocalAddr) return '';
  const log = logger.with({ caller: 'store/embed/local-address.ts', 'advertise-peer-urls': advertisePeerUrls });
  const address = advertisePeerUrls
    .map(hostOfUrl)
    .find((host) => isIP(host) !== 0 && !isLoopback(host) && !isEveryAddress(host));
  if (address === undefined) {
    log.warn(
      'SetMemberLocalAddr has no effect: --initial-advertise-peer-urls needs an IP address that is not loopback',
    );
  } else log.info('setting member local address', { LocalAddr: address });
  return address ?? '';
}
