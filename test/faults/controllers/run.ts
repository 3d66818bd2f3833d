import type { Logger } from '../../../src/base/util/interfaces/log.js';
import { nullLogger } from '../../../src/base/util/interfaces/log.js';
import type { Event } from '../../../src/base/wire/index.js';
import type { Counts } from '../search/layer.js';
import { Director } from './director.js';
import type { Entry, History, Write } from './history.js';
import { INITIAL_OBJECTS } from './manifests.js';
import { titleOf } from './objects.js';
import { Checker, NO_EXCEPTION, WRITES_STOP } from './rules/index.js';
import type { Violation } from './rules/rule.js';
import type { Scenario } from './scenarios/scenario.js';
import { create } from './world/client.js';
import { EventLoop } from './world/event-loop.js';
import type { World } from './world/world.js';
import { startWorld } from './world/world.js';

export interface Outcome {
  readonly violation: Violation | null;
  /** It ends at the violation. */
  readonly timeline: readonly Entry[];
  readonly counts: Counts;
  /** How often each rule has applied. */
  readonly reached: Counts;
}

/** The time for which the last step and its fault take effect. A silent node loses its pods within it. */
const AFTERMATH_MS = 40_000;
/** A protected object stays so for this much longer, so that a CronJob which it holds up misses a scheduled time. */
const PROTECTED_MS = 180_000;
/** A run ends when its rules hold after this long without a write. The longest period of a controller is 30 s. */
const QUIET_MS = 35_000;
/** A work queue backs off for up to 1,000 s. That is longer than any other backoff, any resync and any drawn TTL. */
const BACKOFF_MAX_MS = 1_000_000;
const SETTLE_MS = 3 * BACKOFF_MAX_MS;
/** The slowest first action of a controller is that on the pods of a deleted node, after 60 s. */
const AFTER_RESTART_MS = 65_000;
const WRITES_MAX = 5000;

/** The writes that make an idle cluster. All runs of a thread begin with them. */
let idleCluster: readonly Event[] | undefined;

function makeIdleCluster(): Promise<Event[]> {
  const loop = new EventLoop(2 ** 31);
  return loop.drive(async () => {
    const options = { earlier: [], latencyMs: 1, hasHeartbeats: false, log: nullLogger, onWrite() {} };
    const world = await startWorld(loop, options);
    for (const object of INITIAL_OBJECTS) await create(world.user, object);
    await loop.sleep(500);
    await world.stop();
    return world.store.events;
  });
}

export async function play(scenario: Scenario): Promise<Outcome> {
  const earlier = (idleCluster ??= await makeIdleCluster());
  const loop = new EventLoop(scenario.seed);
  return loop.drive(() => new Run().perform(loop, scenario, earlier));
}

class Run {
  readonly #checker = new Checker();
  #world!: World;
  #failure: Pick<Outcome, 'violation' | 'timeline'> | undefined;
  #writes = 0;
  #lastWrite: Write | undefined;

  async perform(loop: EventLoop, scenario: Scenario, earlier: readonly Event[]): Promise<Outcome> {
    const { steps, latencyMs, secondServer } = scenario;
    const hasHeartbeats = steps.some(({ action }) => 'fate' in action && action.fate === 'falls silent');
    const onWrite = this.#check.bind(this);
    const world = await startWorld(loop, {
      earlier,
      latencyMs,
      hasHeartbeats,
      secondServer,
      log: this.#logger(),
      onWrite,
    });
    this.#world = world;
    try {
      const director = new Director(world, scenario);
      await director.takeSteps();
      await loop.sleep(AFTERMATH_MS);
      world.network.heal();
      if (world.history.protectedTitles.size > 0) await loop.sleep(PROTECTED_MS);
      await this.#waitFor(() => this.#checker.checkObjects('afterFaults', world.history));
      await director.heal();
      await this.#waitForEnd(QUIET_MS);
      if (scenario.restarts) {
        await this.#waitForEnd(BACKOFF_MAX_MS + QUIET_MS);
        await this.#restart();
      }
      const counts = { writes: this.#writes, faults: world.network.struck };
      return {
        violation: null,
        timeline: world.history.timeline,
        ...this.#failure,
        counts,
        reached: this.#checker.reached,
      };
    } finally {
      await world.stop();
    }
  }

  #fail(violation: Violation): void {
    this.#failure ??= { violation, timeline: [...this.#world.history.timeline] };
    this.#world.stopControllers();
  }

  #check(write: Write, history: History): void {
    if (write.object.kind === 'Node' && write.actor === 'the kubelet') return;
    this.#lastWrite = write;
    const violation = ++this.#writes > WRITES_MAX ? this.#restless() : this.#checker.checkWrite(write, history);
    if (violation !== null) this.#fail(violation);
  }

  /** Waits until nothing has been written for `quietMs`, and the rules of the end hold. */
  #waitForEnd(quietMs: number): Promise<void> {
    const { loop, history } = this.#world;
    const isQuiet = () => loop.now - this.#lastWrite!.atMs >= quietMs;
    return this.#waitFor(() => (isQuiet() ? this.#checker.checkObjects('atEnd', history) : this.#restless()));
  }

  async #restart(): Promise<void> {
    if (this.#failure !== undefined) return;
    const { loop, history } = this.#world;
    history.note('the API server and the controllers start anew');
    this.#checker.noteRestart();
    await this.#world.restart();
    await loop.sleep(AFTER_RESTART_MS);
  }

  /** Waits until the check finds nothing, and fails the run if that takes too long. */
  async #waitFor(check: () => Violation | null): Promise<void> {
    const { loop } = this.#world;
    const deadline = loop.now + SETTLE_MS;
    while (this.#failure === undefined) {
      const violation = check();
      if (violation === null) return;
      if (loop.now > deadline) this.#fail(violation);
      await loop.sleep(10_000);
    }
  }

  #restless(): Violation {
    const { actor, object } = this.#lastWrite!;
    return { rule: WRITES_STOP, seen: `${actor} still writes ${titleOf(object)}` };
  }

  /** A work queue logs only the message of an exception, so those of a TypeError are told by their words. */
  #logger(): Logger {
    const error: Logger['error'] = (text, fields) =>
      this.#fail({ rule: NO_EXCEPTION, seen: `${text} ${JSON.stringify(fields)}` });
    const warn: Logger['warn'] = (text, fields) => {
      if (fields?.stack || /^Cannot |is not (a function|iterable)/.test(`${fields?.error}`)) error(text, fields);
    };
    const log: Logger = { ...nullLogger, error, warn, with: () => log };
    return log;
  }
}
