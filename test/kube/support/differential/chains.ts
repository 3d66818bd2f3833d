/** Generated certificate chains, shown to both servers as those of clients and of front proxies. */
import { once } from 'node:events';
import { request } from 'node:https';
import fc from 'fast-check';
import type { Chain, Spec } from '../../../support/tls/certificate-chains.js';
import { makeChain } from '../../../support/tls/certificate-chains.js';
import { WITH_FAULTS, WITH_NAMES, WITH_POLICIES } from '../../../support/tls/random-chains.js';
import { Server } from './servers.js';

const PROXY_EVERY = 4;

/** Gives the certificates of each chain names of their own, since all roots are in one file. */
function named(specs: readonly Spec[], n: number): Spec[] {
  return specs.map((spec, i) => ({ ...spec, name: spec.name === '' ? '' : `${n} ${spec.name ?? i}` }));
}

/** @returns the user that the server sees, or `refused` */
async function userOf(server: Server, { cert, key }: Chain): Promise<string> {
  const outgoing = request({
    ...{ host: '127.0.0.1', port: server.port, agent: false, rejectUnauthorized: false },
    ...{ cert, key, ciphers: 'DEFAULT@SECLEVEL=0' },
    ...{ method: 'POST', path: '/apis/authentication.k8s.io/v1/selfsubjectreviews' },
    headers: { 'content-type': 'application/json', 'x-remote-user': 'behind the proxy' },
  });
  try {
    const [response] = await once(outgoing.end('{}'), 'response');
    const { status } = JSON.parse(Buffer.concat(await response.toArray()).toString());
    if (response.statusCode !== 201) return response.statusCode === 401 ? 'refused' : `status ${response.statusCode}`;
    const { username, uid = '', groups, extra = {} } = status.userInfo;
    return JSON.stringify([username, uid, groups, extra]);
  } catch (err) {
    // Go ends the handshake if it cannot parse a certificate.
    if (/^(ERR_SSL_.*ALERT|ECONNRESET|EPIPE)/.test((err as NodeJS.ErrnoException).code ?? '')) return 'refused';
    throw err;
  }
}

/** @returns how many chains the judge accepted, and a line for each that Keel judged differently */
export async function compareChains(count: number, seed: number): Promise<{ accepted: number; differences: string[] }> {
  const drawn = fc.sample(fc.oneof(WITH_FAULTS, WITH_FAULTS, WITH_NAMES, WITH_POLICIES), {
    numRuns: count,
    seed,
    unbiased: true,
  });
  const chains = drawn.map((specs, n) => makeChain(named(specs, n)));
  const roots = (ofProxies: boolean) =>
    chains.flatMap(({ ca }, n) => ((n % PROXY_EVERY === 0) === ofProxies ? [ca] : [])).join('');
  const authorities = { client: roots(false), frontProxy: roots(true) };
  const servers = await Promise.all([Server.judge(authorities), Server.keel(authorities)]);
  const result = { accepted: 0, differences: [] as string[] };
  for (const [n, chain] of chains.entries()) {
    const [theirs, ours] = await Promise.all(servers.map((server) => userOf(server, chain)));
    if (theirs!.startsWith('[')) result.accepted++;
    if (ours !== theirs) result.differences.push(`chain ${n}: ${ours}, not ${theirs}\n${chain.cert}${chain.ca}`);
  }
  return result;
}
