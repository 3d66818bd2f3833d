/** Passwords that wait or are being hashed; each takes about 60 ms. */
const JOBS_MAX = 64;
/** Jobs that the hashing thread has at a time. With a second one it need not wait for the main thread. */
const RUNNING_MAX = 2;
/** Logins that may wait for a place in a full queue. */
const OVERFLOW_MAX = 4096;

export interface HashJob {
  readonly user: string;
  /** Address of the client, without its port. */
  readonly host: string;
  readonly isLogin?: boolean;
  /** Hashes the password if necessary, and calls `done` afterwards. */
  run(done: (isWrongPassword?: boolean) => void): void;
  /** Called in place of `run` if the job gets no place, or loses it. */
  refuse(): void;
}

/** The waiting jobs of one user or of one host: a flow, in the terms of fair queueing. */
interface Flow {
  jobs: number;
  /** Turn in which it was last served, or in which it began to wait. */
  turn: number;
}

/**
 * Shares the hashing of passwords fairly between users and between hosts, which take turns. When the queue is full, the newest
 * job of those who have the most in it is refused. So a flood of logins, from one host or for one user, refuses only its own.
 *
 * Logins of one user mostly have the same password, and then only the first needs a hash. So a login that finds no place waits in
 * an overflow list, and takes the place of its user's next job that ends. A wrong password refuses the user's whole overflow.
 */
export class HashQueue {
  readonly #waiting: HashJob[] = [];
  readonly #users = new Map<string, Flow>();
  readonly #hosts = new Map<string, Flow>();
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
    // A job that needs no hash ends inside `run`. Thousands of them would overflow the stack.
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

  /** Compares the later of each job's two turns. Jobs of one host, or of one user, may tie in that, and the other turn decides. */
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
