/** The requests of these tests, as JSON over HTTP. */
import type { Member } from '../../support/servers/cluster.js';

/** A value of this size goes into a value file. */
export const LARGE_BYTES = 4096;
/** Fifty values of this size fill a segment of the WAL. */
export const HUGE_BYTES = 1_400_000;

/** @returns the response, or undefined if the request has failed */
export async function request(member: Member, path: string, body: object): Promise<any> {
  const init = { method: 'POST', body: JSON.stringify(body), headers: { connection: 'close' } };
  const response = await fetch(`${member.clientUrl}/v3/${path}`, init).catch(() => undefined);
  return response?.ok ? response.json().catch(() => undefined) : undefined;
}

/** @returns the revision, or undefined if the put was not acknowledged */
export async function put(member: Member, key: string, bytes = 10): Promise<string | undefined> {
  const response = await request(member, 'kv/put', {
    key: btoa(key),
    value: Buffer.alloc(bytes, key).toString('base64'),
  });
  return response?.header.revision;
}

export async function metric(member: Member, name: string): Promise<number> {
  const text = await (await fetch(`${member.clientUrl}/metrics`, { headers: { connection: 'close' } })).text();
  return Number(new RegExp(`^${name} (.+)$`, 'm').exec(text)?.[1]);
}
