import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { secured } from '../../src/cli/keel/cluster-tls.js';
import { KeelClient } from '../../src/client/index.js';
import type { ClusterConfig, ClusterMember } from '../../src/cluster/index.js';
import { readRunFile, Supervisor, sendControl } from '../../src/cluster/index.js';
import { compareMembers } from '../../src/cluster/stored-members.js';
import { freePorts } from '../support/network/ports.js';
import { KEEL_PROGRAM } from '../support/programs/binaries.js';
import { extended } from '../support/vitest/tiers.js';

let dir: string;
let supervisor: Supervisor | undefined;
beforeEach(() => {
  dir = mkdtempSync(join(tmpdir(), 'keel-stored-'));
});
afterEach(async () => {
  await supervisor?.stop();
  rmSync(dir, { recursive: true, force: true });
});

const url = (port: number): string => `http://127.0.0.1:${port}`;
const memberOf = (name: string, peer: number, client = 0): ClusterMember => ({
  name,
  dataDir: join(dir, name),
  clientUrls: [url(client)],
  peerUrls: [url(peer)],
  flags: {},
});
const configOf = (members: ClusterMember[]): ClusterConfig => ({ file: 'c.json', dataDir: dir, members });

test.each<[string, Record<string, number>, RegExp[]]>([
  ['the same members gets no advice', { b: 2, a: 1 }, []],
  ['a further member names `keel cluster add`', { a: 1, b: 2, c: 3 }, [/^c is not a member.*"keel cluster add c"/]],
  ['one member less names `member remove`', { a: 1 }, [/member b at .*:2 that is not in the file.*member remove/]],
  ['another peer port names both URLs', { a: 1, b: 9 }, [/^b has the peer URL .*:9 in the file and .*:2 in the data/]],
  ['a renamed member names its former name', { a: 1, c: 2 }, [/^c has no data in .* the member b, which has run/]],
])('beside the data of a and b, a file with %s', (_, ports, advice) => {
  for (const name of ['a', 'b']) mkdirSync(join(dir, name, 'member'), { recursive: true });
  const config = configOf(Object.entries(ports).map(([name, port]) => memberOf(name, port)));
  const members = ['a', 'b'].map((name, i) => ({ name, peerURLs: [url(i + 1)], clientURLs: [url(0)] }));
  const { mismatches } = compareMembers(config, [{ of: config.members[0]!, clusterId: '1', members }]);
  expect(mismatches.map((one) => one.advice)).toEqual(advice.map((text) => expect.stringMatching(text)));
});

test('a member whose data are of another cluster than those of most members is named', () => {
  const config = configOf(['a', 'b', 'c'].map((name, i) => memberOf(name, i + 1)));
  for (const { dataDir } of config.members) mkdirSync(join(dataDir, 'member'), { recursive: true });
  const all = config.members.map(({ name, peerUrls }) => ({ name, peerURLs: peerUrls }));
  const lists = config.members.map((of) =>
    of.name === 'c' ? { of, clusterId: '2', members: all } : { of, clusterId: '1', members: all.slice(0, 2) },
  );
  expect(compareMembers(config, lists).mismatches).toMatchObject([
    { advice: expect.stringContaining('c has the data of another cluster') },
  ]);
});

test.for(['without', 'with'])(
  'a member that is added to the file joins after `member add` and a restart, %s TLS',
  extended,
  async (tls) => {
    const ports = await freePorts(4);
    const all = configOf(['a', 'b'].map((name, i) => memberOf(name, ports[i]!, ports[i + 2])));
    const config = tls === 'with' ? secured(all).config : all;
    const [a, b] = config.members as [ClusterMember, ClusterMember];
    let output = '';
    const says = (text: RegExp) => expect.poll(() => output).toMatch(text);
    const up = async (members: ClusterMember[]): Promise<void> => {
      await supervisor?.stop();
      output = '';
      const write = (line: string): void => void (output += `${line}\n`);
      supervisor = new Supervisor(
        { ...config, members },
        { command: [process.execPath, KEEL_PROGRAM, 'server'], write },
      );
      await supervisor.start();
    };
    const restart = async () => sendControl((await readRunFile(dir))!, { command: 'restart', member: 'b' });
    await up([a]);
    await says(/leader a/);
    await up([a, b]);
    await says(/b is not a member.*"keel cluster add b"/);
    expect(await restart()).toMatchObject({ ok: false, message: expect.stringContaining('cluster add') });
    const client = new KeelClient({ endpoints: [...a.clientUrls], ...(config.tls && { tls: config.tls }) });
    await client.cluster.memberAdd([...b.peerUrls]).finally(() => client.close());
    expect(await restart()).toMatchObject({ ok: true });
    await says(/leader a.*b lag 0|leader b/);
    expect(output).not.toContain('ID mismatch');
    await up([a, b]);
    await says(/lag 0/);
    expect(output).not.toContain('do not match');
  },
);
