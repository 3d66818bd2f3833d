/** `keelctl endpoint hashkv --compare`. */
import * as wire from '../../../base/wire/index.js';
import { KeelError } from '../../../client/index.js';
import type { Comparison, HashSource } from '../../../tools/members/common-hash.js';
import { compareHashes, isMissingRevision } from '../../../tools/members/common-hash.js';
import { Exit, Fail } from '../../../tools/terminal/fail.js';
import type { Context } from '../../common/context.js';
import { errorText } from '../../common/context.js';
import { call } from '../rpc.js';
import { HASH_KV } from './endpoint-output.js';

const { Maintenance } = wire;

/** @param members null without --cluster */
export async function compareEndpoints(context: Context, members: readonly wire.Member[] | null): Promise<void> {
  const endpoints = members === null ? context.endpoints : await comparableEndpoints(context, members);
  const sources = endpoints.map((endpoint) => sourceOf(context, endpoint));
  const memberIds = await Promise.all(
    endpoints.map(async (endpoint) => (await status(context, endpoint)).header?.memberId),
  );
  if (new Set(memberIds).size < 2) {
    const advice = members === null ? 'name them in --endpoints, or add --cluster' : 'this cluster has fewer';
    throw new Fail(Exit.ERROR, `hashes could not be compared: --compare needs two members that give a hash; ${advice}`);
  }
  const wanted = context.flags.int('rev');
  const comparison = await compareHashes(sources, wanted > 0 ? { revision: wanted } : {});
  const { verdict, revision, hashes } = comparison;
  context.printer.print(
    HASH_KV,
    // etcd 3.5 does not repeat the revision in its response.
    hashes.flatMap(({ name, hash }) => (hash ? [{ endpoint: name, hash: { ...hash, hashRevision: revision } }] : [])),
  );
  if (verdict === 'different') throw new Fail(Exit.ERROR, `hashes differ at revision ${revision}`);
  if (verdict === 'incomparable') throw new Fail(Exit.ERROR, whyIncomparable(comparison, wanted > 0));
}

/** @returns one endpoint of each member that gives a hash. Warns of the other members. */
async function comparableEndpoints(context: Context, members: readonly wire.Member[]): Promise<string[]> {
  const endpoints: string[] = [];
  for (const { id, clientUrls, isLearner } of members) {
    const [endpoint] = clientUrls;
    const skip = (reason: string) => context.io.err(`Member ${id.toString(16)} is not compared: ${reason}\n`);
    if (endpoint === undefined) skip('it has no client URL');
    else if (isLearner && (await refusesHash(context, endpoint))) skip('it gives no hash while it is a learner');
    else endpoints.push(endpoint);
  }
  return endpoints;
}

/** The learners of etcd refuse HashKV. Asking for a future revision costs the others nothing. */
function refusesHash(context: Context, endpoint: string): Promise<boolean> {
  return call(context, Maintenance.HashKV, { revision: Number.MAX_SAFE_INTEGER }, 'read', { endpoint }).then(
    () => false,
    // Any other failure is reported when the hash itself is asked for.
    (err: unknown) => err instanceof KeelError && err.code === 'ERR_NOT_SUPPORTED_FOR_LEARNER',
  );
}

function sourceOf(context: Context, endpoint: string): HashSource<wire.HashKVResponse> {
  return {
    name: endpoint,
    revision: async () => (await status(context, endpoint)).header?.revision ?? 0,
    hashKv: (revision) =>
      call(context, Maintenance.HashKV, { revision }, 'read', { endpoint }).catch((err: unknown) => {
        throw isMissingRevision(err) ? err : failureAt(endpoint, err);
      }),
  };
}

function status(context: Context, endpoint: string): Promise<wire.StatusResponse> {
  return call(context, Maintenance.Status, {}, 'read', { endpoint }).catch((err: unknown) => {
    throw failureAt(endpoint, err);
  });
}

function failureAt(endpoint: string, err: unknown): Fail {
  if (err instanceof Fail) return err;
  return new Fail(Exit.ERROR, `hashes could not be compared: endpoint ${endpoint} failed (${errorText(err)})`);
}

function whyIncomparable({ revision, hashes }: Comparison, isRevisionGiven: boolean): string {
  const states = hashes.map(({ name, hash }) =>
    hash === null ? `${name} does not have it` : `${name} has compact revision ${hash.compactRevision}`,
  );
  const advice = isRevisionGiven ? 'Leave out --rev' : 'A member lags, or compactions are frequent: try again';
  return `hashes could not be compared at revision ${revision}: ${states.join(', ')}. ${advice}`;
}
