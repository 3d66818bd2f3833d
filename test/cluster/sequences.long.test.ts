// @module-tag extended
/** Gives drawn commands to a local cluster under a writer. Linux and etcdctl judge what `status --json` says. */
import { readdirSync, readFileSync, readlinkSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import fc from 'fast-check';
import { describe, expect, test } from 'vitest';
import { KeelClient } from '../../src/client/index.js';
import type { MemberStatus } from '../../src/cluster/status.js';
import { expectNoneLost, Writers } from '../support/clients/writers.js';
import { findProgram } from '../support/programs/binaries.js';
import { until, untilPasses } from '../support/time/until.js';
import { TESTS_ALL } from '../support/vitest/slow.js';
import { needsSystem } from '../support/vitest/systems.js';
import { needs } from '../support/vitest/tiers.js';
import { LocalCluster, processState, runIn } from './local-cluster.js';

const who = fc.constantFrom('a', 'b', 'c', 'leader', 'follower');
const words = (...parts: fc.Arbitrary<string>[]) => fc.tuple(...parts).map((all) => all.filter(Boolean).join(' '));
const one = (...choices: string[]) => fc.constantFrom(...choices);
const command = fc.oneof(
  words(one('kill', 'stop', 'pause'), who),
  words(one('restart'), who),
  words(one('cut'), who, one('', '', 'a', 'follower'), one('', '--one-way')),
  words(one('slow'), who, one('--by=20ms', '--by=100ms'), one('', '--disk')),
  one('heal', 'heal', 'resume', 'logs', 'stop'),
  one('add d', 'add a', 'remove a', 'remove b', 'remove d'),
);

/** Each sequence has these three accidents at drawn places. It ends with the deletion of the whole directory. */
const ACCIDENTS = ['copy the directory', 'rename the directory', 'delete the run file'];

function sequenceOf(length: number): fc.Arbitrary<string[]> {
  return fc.array(command, { minLength: length, maxLength: length }).chain((commands) => {
    const lines = [...commands, ...ACCIDENTS];
    return fc.shuffledSubarray(lines, { minLength: lines.length });
  });
}

/** The reasons for which a drawn command may not fit the state of the cluster. */
const REFUSALS =
  /no member|there is no (leader|follower)|is not running|is down|from itself|only member|last member|member already|needs a quorum|unhealthy cluster|not enough started|has not joined fully|too many learner|timed out|deadline/;

interface Setup {
  readonly hasTls: boolean;
  readonly hasAuth: boolean;
}

class Judge {
  readonly #cluster: LocalCluster;
  readonly #setup: Setup;

  constructor(cluster: LocalCluster, setup: Setup) {
    this.#cluster = cluster;
    this.#setup = setup;
  }

  #pem(name: string): string {
    return join(this.#cluster.dir, 'data', 'pki', 'etcd', name);
  }

  clientOf(members: readonly MemberStatus[]): KeelClient {
    const read = (name: string) => readFileSync(this.#pem(name));
    return new KeelClient({
      endpoints: members.flatMap(({ clientUrls }) => clientUrls),
      ...(this.#setup.hasTls && { tls: { ca: read('ca.crt'), cert: read('client.crt'), key: read('client.key') } }),
      ...(this.#setup.hasAuth && { auth: { name: 'root', password: 'secret' } }),
    });
  }

  /** With TLS the certificate logs in as root. A login with a password needs a quorum. */
  get #needsPassword(): boolean {
    return this.#setup.hasAuth && !this.#setup.hasTls;
  }

  async etcdctl({ clientUrls }: MemberStatus, line: string): Promise<string> {
    const tls = [
      `--cacert=${this.#pem('ca.crt')}`,
      `--cert=${this.#pem('client.crt')}`,
      `--key=${this.#pem('client.key')}`,
    ];
    const access = this.#setup.hasTls ? tls : this.#needsPassword ? ['--user=root:secret'] : [];
    const args = [`--endpoints=${clientUrls}`, '--dial-timeout=10s', ...access, ...line.split(' ')];
    const { code, text } = await runIn('/', findProgram('etcdctl')!, args);
    expect(code, text).toBe(0);
    return text;
  }

  /** Lists the command lines of all processes that work in the cluster's folder. */
  processes(): { pid: number; line: string }[] {
    return readdirSync('/proc').flatMap((pid) => {
      try {
        const isOurs = readlinkSync(`/proc/${pid}/cwd`) === this.#cluster.dir && processState(Number(pid)) !== 'gone';
        return isOurs ? [{ pid: Number(pid), line: readFileSync(`/proc/${pid}/cmdline`, 'utf8') }] : [];
      } catch {
        return [];
      }
    });
  }

  /** The processes must agree at once. An election can come between the status and etcdctl, so that comparison is repeated. */
  async checkStatus(): Promise<void> {
    const first = await this.#cluster.status();
    const running = this.processes().filter(({ pid, line }) => pid !== first.pid && !line.startsWith('/bin/sh'));
    const claimed = first.members.filter(({ state }) => state !== 'down');
    expect(new Map(running.map(({ pid }) => [pid, processState(pid)]))).toEqual(
      new Map(claimed.map(({ pid, state }) => [pid, state === 'paused' ? 'paused' : 'runs'])),
    );
    await untilPasses(async () => {
      const { leader, members } = await this.#cluster.status();
      for (const member of members.filter(
        ({ name, state }) => state === 'up' && (name === leader || !this.#needsPassword),
      )) {
        const json = await this.etcdctl(member, 'endpoint status -w json');
        const number = (field: string) => BigInt(new RegExp(`"${field}":(\\d+)`).exec(json)?.[1] ?? 0);
        const ofVoter =
          number('leader') === 0n ? 'leaderless' : number('leader') === number('member_id') ? 'leader' : 'follower';
        const role = json.includes('"isLearner":true') ? 'learner' : ofVoter;
        expect(member).toMatchObject({ id: number('member_id').toString(16), term: Number(number('raftTerm')), role });
        expect(member.revision).toBeLessThanOrEqual(number('revision'));
        if (member.name === leader) await this.etcdctl(member, 'get linearizable');
      }
    });
  }
}

async function playAccident(line: string, cluster: LocalCluster, judge: Judge): Promise<void> {
  if (line === 'copy the directory') {
    const before = judge.processes();
    await using copy = await cluster.copy();
    for (const line of ['remove a', 'stop']) expect(await copy.refused(line)).toContain('no cluster is running');
    expect(judge.processes()).toEqual(before);
    return;
  }
  if (line === 'rename the directory') {
    cluster.rename();
    await cluster.ok('stop');
    expect(judge.processes()).toEqual([]);
  } else {
    rmSync(join(cluster.dir, 'data', 'cluster.run.json'));
    await until(() => judge.processes().length === 0, 'the cluster to stop by itself');
  }
  await cluster.ok('up -d');
}

async function play(lines: readonly string[], setup: Setup): Promise<void> {
  await using cluster = await LocalCluster.of(['a', 'b', 'c'], { flags: { 'bcrypt-cost': 4 } });
  const judge = new Judge(cluster, setup);
  await cluster.ok(setup.hasTls ? 'up -d --tls' : 'up -d');
  const { members } = await cluster.status();
  for (const line of setup.hasAuth ? ['user add root:secret', 'user grant-role root root', 'auth enable'] : []) {
    await judge.etcdctl(members[0]!, line);
  }

  await using client = judge.clientOf(members);
  const put = (n: number) =>
    client.put(`key/${n}`, '', { timeoutMs: 1000 }).then(
      () => `key/${n}`,
      () => undefined,
    );
  const writers = new Writers(put, { pauseMs: 20 });
  try {
    await writers.waitForMore(1);
    for (const line of lines) {
      if (ACCIDENTS.includes(line)) {
        await playAccident(line, cluster, judge);
        await judge.checkStatus();
        continue;
      }
      const needsUser = setup.hasAuth && /^(add|remove)/.test(line);
      const { code, text } = await cluster.run(needsUser ? `${line} --user root:secret` : line);
      if (code !== 0) expect(text, line).toMatch(REFUSALS);
      if (line === 'stop') {
        expect(judge.processes()).toEqual([]);
        await cluster.ok('up -d');
        expect((await cluster.status()).faults).toEqual([]);
      }
      await judge.checkStatus();
    }
    await cluster.ok('heal');
    for (const { name, state } of (await cluster.status()).members)
      if (state === 'down') await cluster.ok(`restart ${name}`);
  } finally {
    await writers.stop();
  }

  for (const member of (await cluster.status()).members.filter(({ role }) => role !== 'learner')) {
    const keys = await untilPasses(() => judge.etcdctl(member, 'get key/ --prefix --keys-only'));
    expectNoneLost(writers.acknowledged, keys.split('\n'), member.name);
  }
  const pids = judge.processes().map(({ pid }) => pid);
  rmSync(cluster.dir, { recursive: true, maxRetries: 10 });
  await until(() => pids.every((pid) => processState(pid) === 'gone'), 'the cluster to stop by itself');
}

describe('drawn commands of keel cluster', needsSystem('linux'), () => {
  const setups = [false, true].flatMap((hasTls) => [false, true].map((hasAuth) => ({ hasTls, hasAuth })));
  test.for(setups.filter(({ hasTls, hasAuth }) => TESTS_ALL || hasTls === hasAuth))(
    'lose no write, and the status stays true, with TLS $hasTls and authentication $hasAuth',
    { ...needs('etcdctl'), timeout: 1_800_000 },
    async (setup) => {
      const length = TESTS_ALL ? 12 : 6;
      // Under a fixed seed, each setup takes another one of the drawn sequences.
      const sequences = fc.array(sequenceOf(length), {
        minLength: 4,
        maxLength: 4,
      });
      const lines = sequences.map((all) => all[2 * Number(setup.hasTls) + Number(setup.hasAuth)]!);
      await fc.assert(
        fc.asyncProperty(lines, (drawn) => play(drawn, setup)),
        { numRuns: TESTS_ALL ? 3 : 1, endOnFailure: true, unbiased: true },
      );
    },
  );
});
