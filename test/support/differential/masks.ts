import type { Json } from '../clients/etcd-proto.js';
import type { Answer } from './answers.js';

/** Ids of cluster and member and the term are left out. */
export function headerless(body: Json): Json {
  const header = body.header as Json | undefined;
  return header === undefined ? body : { ...body, header: { revision: header.revision ?? '0' } };
}

/** Leaves out of an answer what two servers need not agree on. */
export function masked(rpc: string, answer: Answer): Answer {
  if (answer.body === null) return answer;
  const body = headerless(answer.body);
  if (rpc === 'Lease/LeaseTimeToLive') {
    // The remaining TTL is near the granted one, or the lease is gone.
    const { TTL, grantedTTL, keys, ...rest } = body;
    const left = Number(TTL);
    const near = left <= Number(grantedTTL) && left > Number(grantedTTL) - Math.max(60, Number(grantedTTL) / 10);
    const sorted = keys === undefined ? {} : { keys: [...(keys as string[])].sort() };
    return { ...answer, body: { ...rest, TTL: near ? 'near' : TTL, grantedTTL, ...sorted } };
  }
  // Leases that expire at nearly the same time may come in either order.
  if (rpc === 'Lease/LeaseLeases') {
    const leases = ((body.leases ?? []) as { ID: string }[]).map(({ ID }) => ID).sort();
    return { ...answer, body: { ...body, leases } };
  }
  return { ...answer, body };
}
