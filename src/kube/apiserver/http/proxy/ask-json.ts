import type { OutgoingHttpHeaders } from 'node:http';
import { request } from 'node:http';
import { parseWhole } from '../../../api/encoding/whole-json.js';
import { failOnUpgrade } from '../../../util/unasked-upgrade.js';
import { openSocket } from './open-socket.js';
import type { ProxyTarget } from './reverse-proxy.js';

const ANSWER_MS = 5000;
const ANSWER_BYTES_MAX = 16 * 1024 * 1024;

/**
 * GETs a JSON document from another server.
 * @param ms timeout of the whole response
 * @throws Error on failure, a status other than 200, or invalid JSON
 */
export async function askJson(target: ProxyTarget, headers: OutgoingHttpHeaders, ms = ANSWER_MS): Promise<unknown> {
  const until = performance.now() + ms;
  const socket = await openSocket(target, ms);
  return new Promise((resolve, reject) => {
    const all = { ...headers, accept: 'application/json', host: target.tls?.servername ?? target.host };
    const asked = request({ path: target.path, headers: all, createConnection: () => socket }, (answer) => {
      const chunks: Buffer[] = [];
      let size = 0;
      answer.on('data', (chunk: Buffer) => {
        size += chunk.length;
        if (size > ANSWER_BYTES_MAX) asked.destroy(new Error('the answer is too large'));
        else chunks.push(chunk);
      });
      answer.on('error', reject);
      answer.on('end', () => {
        if (answer.statusCode !== 200) return reject(new Error(`bad status: ${answer.statusCode}`));
        try {
          resolve(parseWhole(Buffer.concat(chunks).toString()));
        } catch (err) {
          reject(err as Error);
        }
      });
    });
    failOnUpgrade(asked);
    const timer = setTimeout(() => asked.destroy(new Error('no answer in time')), until - performance.now());
    asked.once('close', () => clearTimeout(timer));
    asked.on('error', reject);
    asked.end();
  });
}
