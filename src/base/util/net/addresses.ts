/** Parses and compares IP addresses and URLs, whatever their spelling. */

/** `0:0::01` and `[::1]` become `::1`, and `::ffff:10.0.0.1` becomes `10.0.0.1`. A name is only put in lower case. */
export function canonicalHost(host: string): string {
  const [address = '', ...zone] = host.replace(/^\[(.*)\]$/, '$1').split('%');
  if (!address.includes(':') || !URL.canParse(`http://[${address}]`)) return host.toLowerCase();
  const short = new URL(`http://[${address}]`).hostname.slice(1, -1);
  const mapped = /^::ffff:(\w+):(\w+)$/.exec(short);
  if (mapped === null) return [short, ...zone].join('%');
  const groups = mapped.slice(1).map((group) => Number.parseInt(group, 16));
  return groups.flatMap((group) => [group >> 8, group & 0xff]).join('.');
}

/** @param address a valid one. @returns its 4 or 16 bytes */
export function addressBytes(address: string): Buffer {
  const bytes = (text: string): number[] =>
    text.split(':').flatMap((group) => {
      if (group.includes('.')) return group.split('.').map(Number);
      return group === '' ? [] : [Number.parseInt(group, 16) >> 8, Number.parseInt(group, 16) & 0xff];
    });
  const [head = [], tail] = address.split('%', 1)[0]!.split('::').map(bytes);
  if (tail === undefined) return Buffer.from(head);
  return Buffer.from([...head, ...new Array<number>(16 - head.length - tail.length).fill(0), ...tail]);
}

/** @returns the canonical text of 4 or 16 bytes */
export function addressText(bytes: Buffer): string {
  return bytes.length === 4 ? bytes.join('.') : canonicalHost(bytes.toString('hex').replace(/.{4}(?=.)/g, '$&:'));
}

/** An IP address as a number. */
export interface AddressNumber {
  /** 32 or 128. */
  readonly bits: number;
  readonly value: bigint;
}

/** @param address a valid one. An IPv4-mapped IPv6 address keeps its 128 bits. */
export function addressNumber(address: string): AddressNumber {
  const bytes = addressBytes(address);
  return { bits: 8 * bytes.length, value: BigInt(`0x${bytes.toString('hex')}`) };
}

/** @returns the canonical text, which for IPv6 is that of RFC 5952 */
export function addressNumberText({ bits, value }: AddressNumber): string {
  return addressText(Buffer.from(value.toString(16).padStart(bits / 4, '0'), 'hex'));
}

/** Whether it is an IPv4 address inside an IPv6 one, such as `::ffff:1.2.3.4`. */
export function isIpv4Mapped({ value }: AddressNumber): boolean {
  return value >> 32n === 0xffffn;
}

/** @returns the canonical host of an http or https URL; '' for other URLs */
export function hostOfUrl(url: string): string {
  return canonicalHost(HOST.exec(url)?.[2] ?? '');
}

/** @returns a URL for comparing, with another host or its own canonical one */
export function canonicalUrl(url: string, host = hostOfUrl(url)): string {
  return url.replace(HOST, (_, scheme: string) => scheme.toLowerCase() + (host.includes(':') ? `[${host}]` : host));
}

const HOST = /^(https?:\/\/)(\[[^\]]*\]|[^:/]*)/i;

/** Whether a listener on this host serves every address of both families, as in Go. */
export function isEveryAddress(host: string): boolean {
  return ['', '0.0.0.0', '::'].includes(canonicalHost(host));
}

/** Whether the host is `localhost`, `::1` or in 127.0.0.0/8. */
export function isLoopback(host: string): boolean {
  return /^(localhost|127(\.\d+){3}|::1)$/.test(canonicalHost(host));
}

/** Formats the remote end of a socket. A listener on both families sees IPv4 clients as `::ffff:10.0.0.1`. */
export function remoteOf({ remoteAddress, remotePort }: Remote): string {
  if (remoteAddress === undefined) return '';
  const host = remoteAddress.replace(/^::ffff:(?=\d+\.)/, '');
  return host.includes(':') ? `[${host}]:${remotePort}` : `${host}:${remotePort}`;
}

interface Remote {
  readonly remoteAddress?: string | undefined;
  readonly remotePort?: number | undefined;
}

/** Strips the port from a client's address, as it differs for each connection. */
export function hostOfRemote(remote: string): string {
  const colon = remote.lastIndexOf(':');
  return colon < 0 ? remote : remote.slice(0, colon);
}
