import { isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';

/** Whether the address is one of this machine's, including those that other machines use. */
export function isOwnAddress(ip: string): boolean {
  const plain = ip.replace(/^::ffff:/i, '').replace(/%.*$/, '');
  if (isIPv4(plain) && plain.startsWith('127.')) return true;
  return Object.values(networkInterfaces()).some((list) => list?.some((one) => one.address === plain));
}
