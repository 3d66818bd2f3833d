/** Passwords that wait or are being hashed; each takes about 60 ms. */
const JOBS_MAX = 64;
/** Jobs that the hashing thread has at a time. With a second one it need not wait for the main thread. */
const RUNNING_MAX = 2;

export interface HashJob {
  readonly user: string;
  /** Address of the client, without its port. */
  readonly host: string;
  /** Hashes the password, and calls `done` afterwards. */
  run(done: () => void): void;
  /** Called in place of `run` if the job gets no place, or loses it. */
  refuse(): void;
}

/** Waiting jobs of one user or of one host. */
interface Share {
  jobs: number;
  /** Turn in which it was last served, or in which it began to wait. */
  turn: number;
}

/**
 * Shares the hashing of passwords fairly between users and between hosts, which take turns. When the queue is full, the newest
 * job of those who have the most in it is refused. So a flood of logins, from one host or for one user, refuses only its own.
 */
export class HashQueue {
  readonly #waiting: HashJob[] = [];
  readonly #users = new Map<string, Share>();
  readonly #hosts = new Map<string, Share>();
  #running = 0;
  #turn = 0;

  add(job: HashJob): void {
    this.#waiting.push(job);
    this.#count(job, 1);
    if (this.#waiting.length + this.#running > JOBS_MAX) {
      const crowd = (one: HashJob): number => this.#sharesOf(one).reduce((sum, { jobs }) => sum + jobs, 0);
      this.#take(this.#waiting.reduce((worst, one) => (crowd(one) >= crowd(worst) ? one : worst))).refuse();
    }
    this.#runNext();
  }

  /** Refuses all waiting jobs. */
  clear(): void {
    for (const job of [...this.#waiting]) this.#take(job).refuse();
  }

  #runNext(): void {
    while (this.#running < RUNNING_MAX && this.#waiting.length > 0) {
      const job = this.#waiting.reduce((first, one) => (this.#isBefore(one, first) ? one : first));
      this.#turn++;
      for (const share of this.#sharesOf(job)) share.turn = this.#turn;
      this.#running++;
      this.#take(job).run(() => {
        this.#running--;
        this.#runNext();
      });
    }
  }

  /** Compares the later of each job's two turns. Jobs of one host, or of one user, may tie in that, and the other turn decides. */
  #isBefore(a: HashJob, b: HashJob): boolean {
    const turnsOf = (job: HashJob): number[] => this.#sharesOf(job).map(({ turn }) => turn);
    const [ofA, ofB] = [turnsOf(a), turnsOf(b)];
    return (Math.max(...ofA) - Math.max(...ofB) || Math.min(...ofA) - Math.min(...ofB)) < 0;
  }

  #sharesOf({ user, host }: HashJob): Share[] {
    return [this.#users.get(user) as Share, this.#hosts.get(host) as Share];
  }

  #take(job: HashJob): HashJob {
    this.#waiting.splice(this.#waiting.indexOf(job), 1);
    this.#count(job, -1);
    return job;
  }

  #count({ user, host }: HashJob, change: number): void {
    for (const [shares, name] of [[this.#users, user] as const, [this.#hosts, host] as const]) {
      const share = shares.get(name) ?? { jobs: 0, turn: this.#turn };
      share.jobs += change;
      if (share.jobs === 0) shares.delete(name);
      else shares.set(name, share);
    }
  }
}
