/** A client of etcd's JSON gateway. It shares no code with Keel, and loads quickly in the guest. */
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { request } from 'node:http';
import { text } from 'node:stream/consumers';

/** The fields of the answers that the suite reads. */
export interface Answer {
  readonly header: { readonly revision: string };
  readonly kvs?: readonly { readonly key: string; readonly value: string; readonly mod_revision: string }[];
}

export const base64 = (content: string | Buffer): string => Buffer.from(content).toString('base64');

/** @param method such as `kv/put` @throws unless the call succeeds */
export async function call(port: number, method: string, body: object): Promise<Answer> {
  const sent = request({ host: '127.0.0.1', port, method: 'POST', path: `/v3/${method}`, agent: false });
  const [response] = (await once(sent.end(JSON.stringify(body)), 'response')) as [IncomingMessage];
  const answer = await text(response);
  if (response.statusCode !== 200) throw new Error(`${method}: ${answer}`);
  return JSON.parse(answer);
}
