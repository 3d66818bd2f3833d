/** Plays one slip on real processes, and checks the member, its peers and each directory that is left. */
import assert from 'node:assert/strict';
import { existsSync, readdirSync, renameSync } from 'node:fs';
import { join, relative } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import { isListening } from '../network/ports.js';
import { REPO_ROOT } from '../programs/binaries.js';
import { runProgram } from '../programs/run-program.js';
import type { Member } from '../servers/cluster.js';
import { Cluster } from '../servers/cluster.js';
import { PATIENCE_MS, until } from '../time/until.js';
import { BalancedClient } from './balanced-client.js';
import type { Overwrite, Slip, Undo } from './draw.js';
import { waitsForHalt } from './draw.js';
import { copy, listing, overwrite, pathOf, remove } from './files.js';
import { LARGE, Ledger, readKeys, SMALL, TINY } from './ledger.js';

const CATCH_UP_ENTRIES = 5;
/** A member that has stopped working looks for its files twice per second. */
const SEVERAL_LOOKS_MS = 1500;
const DAMAGE = /damaged|ERR_CORRUPT/;

export interface PlayOptions {
  /** Makes LevelDB work by path, as it does outside of Linux. */
  readonly byPath: boolean;
}

/** `window` means that LevelDB's own thread has written to the wrong directory, and that no start has hidden a loss. */
export type Outcome = 'clean' | 'window';

/** @throws with the directory in which data and logs are kept */
export async function playSlip(slip: Slip, { byPath }: PlayOptions): Promise<Outcome> {
  const cluster = await Cluster.start({
    size: slip.size,
    // A member that is not ready yet responds to probes only at this port.
    metricsListener: true,
    flags: ['--snapshot-catchup-entries', String(CATCH_UP_ENTRIES), '--snapshot-count', String(CATCH_UP_ENTRIES)],
    env: byPath ? { KEEL_TRICKS_OFF: 'level-fd' } : {},
  });
  try {
    const leader = await cluster.leader();
    const isLeader = slip.size === 1 || (slip.isLeader && slip.state !== 'snapshot');
    const victim = cluster.members.find(({ name }) => (name === leader) === isLeader)!;
    const outcome = await new Play(slip, cluster, victim, byPath).run();
    await cluster.dispose();
    return outcome;
  } catch (err) {
    await cluster.dispose({ keep: true });
    throw new Error(`${(err as Error).message}\ndata and logs are kept in ${cluster.dir}`, { cause: err });
  }
}

class Play {
  readonly #slip: Slip;
  readonly #cluster: Cluster;
  readonly #victim: Member;
  readonly #byPath: boolean;
  readonly #ledger = new Ledger();
  /** The place to which the target is moved. */
  readonly #aside: string;
  /** The copy of the data directory, or the snapshot to restore. */
  readonly #spare: string;
  /** The place from which the replacement has come, and to which it returns. */
  #replacement: string | null = null;
  readonly #loops: Promise<void>[] = [];
  #isOver = false;
  #isInWindow = false;

  constructor(slip: Slip, cluster: Cluster, victim: Member, byPath: boolean) {
    this.#slip = slip;
    this.#cluster = cluster;
    this.#victim = victim;
    this.#byPath = byPath;
    this.#aside = join(cluster.dir, 'aside');
    this.#spare = join(cluster.dir, 'spare');
  }

  get #client() {
    return this.#cluster.client(this.#victim.name);
  }

  get #peers(): Member[] {
    return this.#cluster.members.filter((member) => member !== this.#victim);
  }

  async run(): Promise<Outcome> {
    const { action, target, afterMs, undo, hasBalancer } = this.#slip;
    if (this.#slip.overwrite !== undefined) return this.#runOverwrite(this.#slip.overwrite);
    const spareKeys = await this.#prepare();
    using balanced = hasBalancer ? await BalancedClient.connect(this.#cluster, this.#victim) : null;
    let path: string;
    try {
      await this.#enterState();
      await sleep(afterMs);
      path = await this.#makeSlip();
      await this.#expectUntouched(path, async () => {
        if (waitsForHalt(this.#slip)) await this.#expectStaysStopped(balanced);
        else if (undo !== null) await sleep(undo.afterMs!);
        if (undo === null) await this.#endVictim();
      });
      if (undo !== null) await this.#undo(path, undo);
    } finally {
      this.#isOver = true;
    }
    await this.#expectPeersGoOn();
    if (action !== 'delete' && action !== 'empty') {
      if (undo === null) this.#putBack(path);
      await this.#expectOpens('the directory that was moved aside', this.#ledger.acknowledged);
      if (action !== 'move' && target === 'data') await this.#expectReplacementOpens(spareKeys);
    }
    return this.#isInWindow ? 'window' : 'clean';
  }

  async #runOverwrite({ isOfSameStart, isAside }: Overwrite): Promise<Outcome> {
    const { target, state, size, afterMs, hasBalancer } = this.#slip;
    const { dataDir, metricsUrl } = this.#victim;
    await this.#prepare();
    await (isOfSameStart ? this.#whilePaused(() => copy(dataDir, this.#spare)) : this.#copyStopped());
    await this.#ledger.mustFlush(this.#client, metricsUrl!);
    using balanced = hasBalancer ? await BalancedClient.connect(this.#cluster, this.#victim) : null;
    const path = pathOf(target, dataDir);
    const copyOver = async (): Promise<void> => {
      if (isAside) renameSync(path, this.#aside);
      await overwrite(pathOf(target, this.#spare), isAside ? this.#aside : path);
      if (isAside) renameSync(this.#aside, path);
    };
    const late = new Ledger('late');
    try {
      await this.#enterState();
      await sleep(afterMs);
      // A member that reads a table while `cp` has emptied it finds damage, and rightly exits.
      const readsTables = target !== 'wal' && state !== 'rest';
      await (readsTables ? this.#whilePaused(copyOver) : copyOver());
      if (size === 1) await late.write(this.#client, TINY);
      if (waitsForHalt(this.#slip)) await this.#expectStaysStopped(balanced, path);
      await this.#endVictim(path);
    } finally {
      this.#isOver = true;
    }
    await this.#expectPeersGoOn();
    if (late.acknowledged.length > 0) {
      await this.#cluster.restart(this.#victim.name);
      expectAll(late.acknowledged, await readKeys(this.#client), 'the directory that was overwritten');
    }
    return 'clean';
  }

  async #whilePaused(step: () => Promise<void>): Promise<void> {
    this.#victim.process.pause();
    await step().finally(() => this.#victim.process.resume());
  }

  async #expectPeersGoOn(): Promise<void> {
    await Promise.all(this.#loops);
    for (const { name } of this.#peers) {
      await this.#ledger.mustWrite(this.#cluster.client(name), TINY);
      expectAll(this.#ledger.acknowledged, await readKeys(this.#cluster.client(name)), `the peer ${name}`);
    }
  }

  /** Fills the store, and makes the copy or the snapshot. @returns the keys that it has */
  async #prepare(): Promise<string[]> {
    for (let i = 0; i < 8; i++) await this.#ledger.mustWrite(this.#client, i % 2 === 0 ? SMALL : LARGE);
    const keys = [...this.#ledger.acknowledged];
    if (this.#slip.action === 'restore') await this.#saveSnapshot();
    if (this.#slip.action === 'copy') await this.#copyStopped();
    return keys;
  }

  /** A follower may respond before its own log has the entry. A clean stop syncs the log, and the commit index too. */
  async #copyStopped(): Promise<void> {
    const { process, dataDir, name } = this.#victim;
    await process.stop();
    await copy(dataDir, this.#spare);
    await this.#cluster.restart(name);
  }

  async #saveSnapshot(): Promise<void> {
    const patience = ['--dial-timeout', '60s', '--command-timeout', '60s'];
    const args = ['--endpoints', this.#victim.endpoint, ...patience, 'snapshot', 'save', this.#spare];
    const { code, err } = await runProgram(join(REPO_ROOT, 'dist', 'cli', 'keelctl.js'), { args });
    assert.equal(code, 0, err);
  }

  async #enterState(): Promise<void> {
    const { state, size } = this.#slip;
    const client = this.#client;
    const write = (shape: typeof SMALL) => () => this.#ledger.write(client, shape);
    if (state === 'busy') this.#repeat(write(SMALL), write(SMALL), write(TINY));
    if (state === 'large') this.#repeat(write(LARGE), write(LARGE));
    if (state === 'defrag') {
      const defragment = async () =>
        (await client.call('Maintenance/Defragment', 'DefragmentRequest', 'DefragmentResponse', {}, PATIENCE_MS)).ok;
      this.#repeat(write(SMALL), write(LARGE), defragment);
    }
    if (state === 'snapshot' && size === 1) {
      const save = async () => {
        const stream = client.open('/etcdserverpb.Maintenance/Snapshot', () => {});
        stream.send(Buffer.alloc(0));
        stream.halfClose();
        return (await stream.ended).code === 0;
      };
      this.#repeat(write(SMALL), save);
    }
    if (state === 'snapshot' && size === 3) await this.#awaitLeadersSnapshot();
  }

  /** Runs each step in a loop of its own. A step returns whether it has succeeded. */
  #repeat(...steps: (() => Promise<boolean>)[]): void {
    const loop = async (step: () => Promise<boolean>): Promise<void> => {
      while (!this.#isOver) if (!(await step())) await sleep(50);
    };
    this.#loops.push(...steps.map(loop));
  }

  async #awaitLeadersSnapshot(): Promise<void> {
    const { process } = this.#victim;
    await process.stop();
    const peer = this.#cluster.client(this.#peers[0]!.name);
    for (let i = 0; i < 10 * CATCH_UP_ENTRIES; i++) await this.#ledger.mustWrite(peer, i % 2 === 0 ? SMALL : LARGE);
    process.start();
    await until(() => /receiving database snapshot|ready to serve/.test(process.log()), "the leader's snapshot");
  }

  /** @returns the path of the target */
  async #makeSlip(): Promise<string> {
    const { action, target } = this.#slip;
    const { dataDir, process } = this.#victim;
    // The pause keeps the member from changing its store or its segment between the look and the slip.
    const canChange = target === 'store' || target === 'segment';
    if (canChange) process.pause();
    const path = pathOf(target, dataDir);
    if (action === 'copy') this.#replacement = this.#copyOf(path);
    if (action !== 'delete' && action !== 'empty') renameSync(path, this.#aside);
    if (action === 'copy') renameSync(this.#replacement!, path);
    if (canChange) process.resume();
    if (action === 'delete') await remove(path);
    if (action === 'empty') await remove(...readdirSync(path).map((name) => join(path, name)));
    if (action === 'restore') await this.#restore();
    return path;
  }

  #putBack(path: string): void {
    if (this.#replacement !== null) renameSync(path, this.#replacement);
    renameSync(this.#aside, path);
  }

  /** The copy has the same part under another name if the member has changed its store or its segment since. */
  #copyOf(path: string): string {
    const same = join(this.#spare, relative(this.#victim.dataDir, path));
    return existsSync(same) ? same : pathOf(this.#slip.target, this.#spare);
  }

  async #restore(): Promise<void> {
    const { name, peerUrl, identity } = this.#victim;
    const args = ['snapshot', 'restore', this.#spare, ...identity, '--initial-cluster', `${name}=${peerUrl}`];
    const { code, err } = await runProgram(join(REPO_ROOT, 'dist', 'cli', 'keelutl.js'), { args });
    assert.equal(code, 0, err);
    this.#replacement = join(this.#cluster.dir, 'restored');
  }

  /** Puts the member's files back, sees it serve again in the same process, and ends that process. */
  async #undo(path: string, { repeatAfterMs }: Undo): Promise<void> {
    const { process, peerUrl } = this.#victim;
    this.#putBack(path);
    if (repeatAfterMs !== null) {
      // A reopening binds the peer port before it reads the directory.
      await until(async () => !process.running || (await isListening(peerUrl)), 'the member to reopen', PATIENCE_MS, 0);
      await sleep(repeatAfterMs);
      const again = await this.#makeSlip();
      await this.#expectUntouched(again, () => sleep(SEVERAL_LOOKS_MS));
      this.#putBack(again);
    }
    if (this.#slip.ending !== 'at-once') await this.#expectServesAgain();
    await this.#endVictim();
  }

  async #expectServesAgain(): Promise<void> {
    const { process } = this.#victim;
    await until(async () => {
      assert.ok(process.running, 'the member has exited');
      return this.#ledger.write(this.#client, TINY);
    }, 'the member to serve again');
    // End the load, since it could add keys as fast as the check reads them.
    this.#isOver = true;
    expectAll([...this.#ledger.acknowledged], await readKeys(this.#client), 'the member that serves again');
    assert.doesNotMatch(process.log(), DAMAGE, 'the member has taken its own files for damaged');
  }

  async #endVictim(own = this.#aside): Promise<void> {
    const { process } = this.#victim;
    assert.ok(process.running, 'the member has exited');
    const aside = this.#slip.undo === null && waitsForHalt(this.#slip) ? listing(own) : null;
    if (this.#slip.ending === 'SIGKILL') await process.kill9();
    else assert.equal(await process.stop(), 'was ended by SIGTERM');
    if (aside !== null) assert.deepEqual(listing(own), aside, 'the member has written as it stopped');
  }

  /** Checks that the member changes nothing at the path of its lost files during a step. */
  async #expectUntouched(path: string, step: () => Promise<void>): Promise<void> {
    const placed = listing(path);
    await step();
    // A directory that was emptied is still the member's own, so LevelDB may finish a table there.
    if (this.#slip.action === 'empty' || isDeepStrictEqual(listing(path), placed)) return;
    if (this.#byPath) this.#isInWindow = true;
    else assert.deepEqual(listing(path), placed, `the member has written to what is now at ${path}`);
  }

  /** The member halts, lets its clients go, and does not take what is at the path for its own files. */
  async #expectStaysStopped(balanced: BalancedClient | null, own = this.#aside): Promise<void> {
    await this.#expectHalted();
    const aside = listing(own);
    await Promise.all([sleep(SEVERAL_LOOKS_MS), balanced?.expectMoves(this.#ledger)]);
    await this.#expectHalted();
    assert.deepEqual(listing(own), aside, 'the member has written after it had halted');
  }

  async #expectHalted(): Promise<void> {
    const { process, metricsUrl } = this.#victim;
    await until(() => !process.running || process.log().includes('closed the member'), 'the member to notice the slip');
    assert.ok(process.running, 'the member has exited');
    assert.match(process.log(), /"level":"error".* was (deleted or moved;|replaced;|overwritten,) .*runbook/);
    const statusOf = async (page: string): Promise<number> => (await fetch(`${metricsUrl}/${page}`)).status;
    assert.deepEqual(await Promise.all(['health', 'readyz', 'livez', 'metrics'].map(statusOf)), [503, 503, 200, 200]);
    // A member that has never been ready leaves its clients waiting.
    if (process.log().includes('ready to serve')) assert.ok(!(await this.#ledger.write(this.#client, TINY)));
  }

  async #expectReplacementOpens(keys: readonly string[]): Promise<void> {
    for (const { process } of this.#cluster.members) await process.kill9();
    await remove(this.#victim.dataDir);
    renameSync(this.#replacement!, this.#victim.dataDir);
    const { action, size } = this.#slip;
    const flags = action === 'copy' && size === 3 ? ['--force-new-cluster'] : [];
    const found = await this.#expectOpens(`the ${action} that took its place`, keys, flags);
    if (found !== null) assert.equal(found.size, keys.length, `the ${action} has keys that were written after it`);
  }

  /** @returns the member's keys, or null if its start has rejected damage that LevelDB's window has caused */
  async #expectOpens(what: string, keys: readonly string[], flags: string[] = []): Promise<Set<string> | null> {
    const process = this.#cluster.spawnAs(this.#victim.name, 'keel', { flags });
    const failure = await process.ready().catch((err: Error) => err);
    const isDamaged = DAMAGE.test(process.log());
    assert.ok(!isDamaged || this.#byPath, `${what} is damaged`);
    this.#isInWindow ||= isDamaged;
    if (failure !== undefined && isDamaged) return null;
    assert.ifError(failure);
    const found = await readKeys(this.#client);
    expectAll(keys, found, what);
    return found;
  }
}

function expectAll(keys: readonly string[], found: ReadonlySet<string>, place: string): void {
  const lost = keys.filter((key) => !found.has(key));
  assert.ok(lost.length === 0, `${place} lacks ${lost.length} of ${keys.length} acknowledged keys, such as ${lost[0]}`);
}
