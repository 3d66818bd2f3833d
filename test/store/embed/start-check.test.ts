import { afterEach, expect, test, vi } from 'vitest';
import { serverFlags } from '../../../src/cli/keel/server/server-flags.js';
import { ConfigError, memberDefaults, startMember } from '../../../src/index.js';
import { checkedOptions } from '../../../src/store/embed/start-check.js';

const check = (options: object) => checkedOptions(options);

afterEach(() => vi.restoreAllMocks());

test.each([
  [{ dataDir: 'a' }, 'unknown option "dataDir". Did you mean config.dataDir?'],
  [{ config: { 'data-dir': 'a' } }, 'Did you mean config.dataDir?'],
  [{ config: { listenClientUrls: [] } }, 'Did you mean listenClientUrls?'],
  [{ config: { electionTimeout: 500 } }, 'Did you mean config.electionMs?'],
  [{ listenClientUrl: 'a' }, 'Did you mean listenClientUrls?'],
  [{ peerTls: { ca: 'a' } }, 'Did you mean peerTls.trustedCaFile?'],
  [{ peerTls: { 'cert-file': 'a' } }, 'Did you mean peerTls.certFile?'],
  [{ 'client-transport-security': {} }, 'Did you mean clientTls?'],
  [{ config: { initialCluster: 'a=http://a:1' } }, "config.initialCluster must be a list like [{ name: 'a', peerUrls"],
  [{ config: { electionMs: '1s' } }, 'config.electionMs must be a number of milliseconds, not "1s"'],
  [{ config: { autoCompactionRetention: '1' } }, 'must be a number of ms or revisions'],
  [{ config: { initialClusterState: 'old' } }, 'must be one of new, existing, not "old"'],
  [{ clientTls: { certFile: Buffer.from('a') } }, 'clientTls.certFile must be the path of a file'],
  [{ logger: 'zap' }, 'logger must be a Logger'],
  [{ config: 'etcd.yml' }, 'config must be an object'],
])('startMember refuses %j with a ConfigError that says how to write it', async (options, text) => {
  const refusal = await startMember(options as never).catch((err: Error) => err);
  expect(refusal).toBeInstanceOf(ConfigError);
  expect((refusal as Error).message).toContain(text);
});

test('NaN and empty text, as unset variables give them, count as absent for a number or a choice', () => {
  const config = { quotaBackendBytes: Number.NaN, snapshotCount: '', autoCompactionMode: '', preVote: '' };
  expect(check({ config })).toStrictEqual({ config: { preVote: false } });
  expect(() => check({ config: { backupRetentionMs: Number.NaN } })).toThrow('must be a number');
});

test('startMember takes lists, numbers and booleans as the flags write them', () => {
  const config = { snapshotCount: '50', preVote: 'false', name: undefined, tuning: { flushBytes: 1 } };
  expect(check({ listenClientUrls: 'http://a:1, http://b:1', listenPeerUrls: '', ui: null, config })).toStrictEqual({
    listenClientUrls: ['http://a:1', 'http://b:1'],
    listenPeerUrls: [],
    config: { snapshotCount: 50, preVote: false, tuning: { ...memberDefaults().tuning, flushBytes: 1 } },
  });
});

test('startMember drops no flag of keel server that has an effect', () => {
  vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  const isDropped = (options: object): boolean => {
    try {
      const { config, ...others } = check(options);
      return Object.keys({ ...config, ...others }).length === 0;
    } catch {
      return false;
    }
  };
  const names = serverFlags.filter(({ inert, unbuilt }) => (inert ?? unbuilt) === undefined).map(({ name }) => name);
  expect(names.filter((name) => isDropped({ [name]: '1' }) || isDropped({ config: { [name]: '1' } }))).toEqual([
    'config-file',
    'version',
  ]);
});

test('startMember warns of an unknown option', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockImplementation(() => {});
  expect(check({ colour: 'red' })).toEqual({});
  expect(warn.mock.calls[0]?.[0]).toBe('startMember: unknown option "colour" has no effect');
});
