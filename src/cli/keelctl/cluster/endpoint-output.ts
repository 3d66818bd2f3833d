import { quote } from '../../../base/go/quote.js';
import * as wire from '../../../base/wire/index.js';
import { formatBytes } from '../../../tools/terminal/format-bytes.js';
import { jsonList, jsonMessage, jsonObject } from '../../common/printers/json.js';
import type { Output } from '../../common/printers/output.js';
import { headerFields } from '../../common/printers/output.js';

export interface Health {
  readonly endpoint: string;
  readonly health: boolean;
  /** Duration in Go's format. */
  readonly took: string;
  /** Empty if healthy. */
  readonly error: string;
}

export interface EndpointStatus {
  readonly endpoint: string;
  readonly status: wire.StatusResponse;
}

export interface EndpointHash {
  readonly endpoint: string;
  readonly hash: wire.HashKVResponse;
}

export const HEALTH: Output<readonly Health[]> = {
  simple: (list) =>
    list
      .filter(({ error }) => error === '')
      .map(({ endpoint, took }) => `${endpoint} is healthy: successfully committed proposal: took = ${took}\n`)
      .join(''),
  errors: (list) =>
    list
      .filter(({ error }) => error !== '')
      .map(({ endpoint, error }) => `${endpoint} is unhealthy: failed to commit proposal: ${error}\n`)
      .join(''),
  fields: (list) =>
    list.flatMap(({ endpoint, health, took, error }) => [
      ['Endpoint', quote(endpoint)],
      ['Health', health],
      ['Took', took],
      ['Error', error],
      '',
    ]),
  rows: (list) => ({
    header: ['endpoint', 'health', 'took', 'error'],
    rows: list.map((h) => [h.endpoint, String(h.health), h.took, h.error]),
  }),
  json: (list) =>
    jsonList(
      list.map(({ endpoint, health, took, error }) =>
        jsonObject([
          ['endpoint', endpoint],
          ['health', health],
          ['took', took],
          ...(error === '' ? [] : [['error', error] as const]),
        ]),
      ),
    ),
};

export const STATUS: Output<readonly EndpointStatus[]> = {
  fields: (list) =>
    list.flatMap(({ endpoint, status }) => [
      ...headerFields(status.header),
      ['Version', quote(status.version)],
      ['StorageVersion', quote(status.storageVersion)],
      ['DBSize', status.dbSize],
      ['DBSizeInUse', status.dbSizeInUse],
      ['DBSizeQuota', status.dbSizeQuota],
      ['Leader', status.leader],
      ['IsLearner', status.isLearner],
      ['RaftIndex', status.raftIndex],
      ['RaftAppliedIndex', status.raftAppliedIndex],
      ['Errors', `[${status.errors.join(' ')}]`],
      ['Endpoint', quote(endpoint)],
      ['DowngradeTargetVersion', quote(status.downgradeInfo?.targetVersion ?? '')],
      ['DowngradeEnabled', status.downgradeInfo?.enabled ?? false],
      '',
    ]),
  rows: (list) => ({
    header: [
      'endpoint',
      'ID',
      'version',
      'storage version',
      'db size',
      'in use',
      'percentage not in use',
      'quota',
      'is leader',
      'is learner',
      'raft term',
      'raft index',
      'raft applied index',
      'errors',
      'downgrade target version',
      'downgrade enabled',
    ],
    rows: list.map(({ endpoint, status }) => [
      endpoint,
      (status.header?.memberId ?? 0n).toString(16),
      status.version,
      status.storageVersion,
      formatBytes(status.dbSize),
      formatBytes(status.dbSizeInUse),
      `${status.dbSize === 0 ? 0 : 100 - Math.floor((status.dbSizeInUse * 100) / status.dbSize)}%`,
      formatBytes(status.dbSizeQuota),
      String(status.leader === (status.header?.memberId ?? 0n)),
      String(status.isLearner),
      String(status.raftTerm),
      String(status.raftIndex),
      String(status.raftAppliedIndex),
      status.errors.join(', '),
      status.downgradeInfo?.targetVersion ?? '',
      String(status.downgradeInfo?.enabled ?? false),
    ]),
  }),
  json: (list) =>
    jsonList(
      list.map(({ endpoint, status }) =>
        jsonObject([
          ['Endpoint', endpoint],
          ['Status', jsonMessage(wire.StatusResponse, status)],
        ]),
      ),
    ),
};

export const HASH_KV: Output<readonly EndpointHash[]> = {
  fields: (list) =>
    list.flatMap(({ endpoint, hash }) => [
      ...headerFields(hash.header),
      ['Endpoint', quote(endpoint)],
      ['Hash', hash.hash],
      ['HashRevision', hash.hashRevision],
      '',
    ]),
  rows: (list) => ({
    header: ['endpoint', 'hash', 'hash_revision'],
    rows: list.map(({ endpoint, hash }) => [endpoint, String(hash.hash), String(hash.hashRevision)]),
  }),
  json: (list) =>
    jsonList(
      list.map(({ endpoint, hash }) =>
        jsonObject([
          ['Endpoint', endpoint],
          ['HashKV', jsonMessage(wire.HashKVResponse, hash)],
        ]),
      ),
    ),
};
