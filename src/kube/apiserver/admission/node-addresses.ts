/**
 * Notes the addresses that a node reports without evidence that they are its own; the server does not connect to them.
 * The evidence is that the node's request came from that address. Addresses that other users wrote are trusted.
 */
import { canonicalHost } from '../../../base/util/net/addresses.js';
import type { KubeObject } from '../../api/object.js';
import { isOwnAddress } from '../../util/own-address.js';
import type { ObjectReader } from '../kinds/kind.js';
import type { AdmissionRequest } from '../rest/admission.js';

/** Node annotation, a comma list. An administrator who removes an address from it vouches for that address. */
export const UNVERIFIED_ADDRESSES = 'node.keel/unverified-addresses';

function addressesOf(node: KubeObject | null): string[] {
  const all: readonly { address?: string }[] = node?.status?.addresses ?? [];
  return all.map(({ address = '' }) => canonicalHost(address));
}

/** Returns the node's addresses and names that the server may connect to, in canonical form. */
export function verifiedAddresses(node: KubeObject | null): string[] {
  const unverified = new Set(node?.metadata.annotations?.[UNVERIFIED_ADDRESSES]?.split(',').map((one) => one.trim()));
  // A text with a comma or a space is no host, and would not be found in the list.
  return addressesOf(node).filter((address) => /^[^\s,]+$/.test(address) && !unverified.has(address));
}

/** Sets the annotation in a node's write of its own Node, whatever the node sent there. */
export async function noteAddresses(request: AdmissionRequest, objects: ObjectReader): Promise<void> {
  const { object, oldObject, sourceAddress = '' } = request;
  if (object === null) return;
  const source = canonicalHost(sourceAddress);
  const verified = new Set([source, ...verifiedAddresses(oldObject)]);
  // An update of the Node itself keeps the stored status, whatever was sent.
  const reported = addressesOf(request.subresource === 'status' ? object : (oldObject ?? object));
  let unverified = [...new Set(reported)].filter((address) => !verified.has(address));
  // A node on the server's machine connects from any of its addresses. It gets those that no other node has.
  if (unverified.length > 0 && isOwnAddress(source)) {
    const others = (await objects.list('', 'nodes', '')).filter((node) => node.metadata.name !== object.metadata.name);
    const taken = new Set(others.flatMap(verifiedAddresses));
    unverified = unverified.filter((address) => taken.has(address) || !isOwnAddress(address));
  }
  if (unverified.length > 0) (object.metadata.annotations ??= {})[UNVERIFIED_ADDRESSES] = unverified.join(',');
  else delete object.metadata.annotations?.[UNVERIFIED_ADDRESSES];
}
