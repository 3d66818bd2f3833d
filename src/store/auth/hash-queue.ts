import { TextMap } from '../../base/util/collections/text-map.js';

/** Maximum number of passwords that wait or are being hashed. Each hash takes about 60 ms. */
const JOBS_MAX = 64;
/** Jobs given to the hashing thread at a time. With a second job queued, the thread need not wait for the main thread. */
const RUNNING_MAX = 2;
/** Maximum number of logins in the overflow list, where they wait for room in a full queue. */
const OVERFLOW_MAX = 4096;

export interface HashJob {
  readonly user: string;
  /** Address of the client, without its port. */
  readonly host: string;
  readonly isLogin?: boolean;
  /** Hashes the password if necessary, and calls `done` afterwards. */
  run(done: (isWrongPassword?: boolean) => void): void;
  /** Called instead of `run` if the job is not admitted to the queue, or is evicted from it. */
  refuse(): void;
}

/** The waiting jobs of one user or of one host: a flow, in the terms of fair queueing. */
interface Flow {
  jobs: number;
  /** Turn in which the flow was last served, or in which it began to wait. */
  turn: number;
}

/**
 * Shares the hashing of passwords fairly between users and between hosts, which take turns. When the queue is full, it evicts the newest
 * job whose user and host have the most waiting jobs. So a flood of logins from one host or for one user only evicts its own jobs.
 *
 * Logins of one user mostly have the same password, and then only the first needs a hash. So an evicted login waits in an overflow list,
 * and enters the queue again when another job of its user ends. After a wrong password, all of the user's logins in that list are
 * refused.
 */
export class HashQueue {
  readonly #waiting: HashJob[] = [];
  readonly #users = new TextMap<Flow>();
  readonly #hosts = new TextMap<Flow>();
  readonly #running = new Set<HashJob>();
  #overflow: HashJob[] = [];
  #isDispatching = false;
  #turn = 0;

  add(job: HashJob): void {
    this.#waiting.push(job);
    this.#count(job, 1);
    if (this.#waiting.length + this.#running.size > JOBS_MAX) {
      const backlog = (one: HashJob): number => this.#flowsOf(one).reduce((sum, { jobs }) => sum + jobs, 0);
      this.#evict(this.#waiting.reduce((worst, one) => (backlog(one) >= backlog(worst) ? one : worst)));
    }
    this.#runNext();
  }

  /** Refuses all waiting jobs. */
  clear(): void {
    for (const job of [...this.#waiting]) this.#take(job).refuse();
    for (const job of this.#overflow.splice(0)) job.refuse();
  }

  #evict(job: HashJob): void {
    this.#take(job);
    const hasOtherJob = this.#users.has(job.user) || [...this.#running].some(({ user }) => user === job.user);
    if (job.isLogin && hasOtherJob && this.#overflow.length < OVERFLOW_MAX) this.#overflow.push(job);
    else job.refuse();
    if (!hasOtherJob) this.#refuseOverflow(job.user);
  }

  #refuseOverflow(user: string): void {
    const refused = this.#overflow.filter((job) => job.user === user);
    this.#overflow = this.#overflow.filter((job) => job.user !== user);
    for (const job of refused) job.refuse();
  }

  #runNext(): void {
    // Do not recurse: a job that needs no hash ends inside `run`, and thousands of such jobs would overflow the stack.
    if (this.#isDispatching) return;
    this.#isDispatching = true;
    while (this.#running.size < RUNNING_MAX && this.#waiting.length > 0) {
      const job = this.#waiting.reduce((first, one) => (this.#isBefore(one, first) ? one : first));
      this.#turn++;
      for (const flow of this.#flowsOf(job)) flow.turn = this.#turn;
      this.#running.add(job);
      this.#take(job).run((isWrongPassword = false) => this.#finish(job, isWrongPassword));
    }
    this.#isDispatching = false;
  }

  #finish(job: HashJob, isWrongPassword: boolean): void {
    this.#running.delete(job);
    if (isWrongPassword) this.#refuseOverflow(job.user);
    const next = this.#overflow.findIndex(({ user }) => user === job.user);
    if (next >= 0) this.add(this.#overflow.splice(next, 1)[0] as HashJob);
    else this.#runNext();
  }

  /** Each job has its user's turn and its host's turn. The later of the two is compared first, and the earlier breaks a tie. */
  #isBefore(a: HashJob, b: HashJob): boolean {
    const turnsOf = (job: HashJob): number[] => this.#flowsOf(job).map(({ turn }) => turn);
    const [ofA, ofB] = [turnsOf(a), turnsOf(b)];
    return (Math.max(...ofA) - Math.max(...ofB) || Math.min(...ofA) - Math.min(...ofB)) < 0;
  }

  #flowsOf({ user, host }: HashJob): Flow[] {
    return [this.#users.get(user) as Flow, this.#hosts.get(host) as Flow];
  }

  #take(job: HashJob): HashJob {
    this.#waiting.splice(this.#waiting.indexOf(job), 1);
    this.#count(job, -1);
    return job;
  }

  #count({ user, host }: HashJob, change: number): void {
    for (const [flows, name] of [[this.#users, user] as const, [this.#hosts, host] as const]) {
      const flow = flows.get(name) ?? { jobs: 0, turn: this.#turn };
      flow.jobs += change;
      if (flow.jobs === 0) flows.delete(name);
      else flows.set(name, flow);
    }
  }
}
