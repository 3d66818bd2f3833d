/** @returns host:port of a peer URL, with `tls://` in front if it is https; null for an invalid URL */
export function addressOf(url: string): string | null {
  const match = /^http(s?):\/\/(\[[0-9a-fA-F:.]+\]|[^/:[\]]+):(\d{1,5})\/?$/.exec(url);
  return match === null || Number(match[3]) > 65_535
    ? null
    : `${match[1] === 's' ? 'tls://' : ''}${match[2]}:${match[3]}`;
}

/** @returns the addresses of the valid URLs, rotated so that the address at index `first` comes first */
export function addressesOf(urls: readonly string[], first = 0): string[] {
  return rotated(
    urls.map(addressOf).filter((address) => address !== null),
    first,
  );
}

export function rotated(addresses: readonly string[], first: number): string[] {
  const at = first % Math.max(1, addresses.length);
  return [...addresses.slice(at), ...addresses.slice(0, at)];
}

/** @returns the address in the form of a Host header, without `tls://` */
export function hostOf(address: string): string {
  return address.replace(/^tls:\/\//, '');
}
