/** The messages of a stream, for a test that takes them one by one. */
export class Inbox {
  /** All messages so far, including those that were taken. */
  readonly messages: Buffer[] = [];
  readonly #waiting: ((message: Buffer | null) => void)[] = [];
  #read = 0;
  #over = false;

  add(message: Buffer): void {
    this.messages.push(message);
    this.#waiting.shift()?.(message);
  }

  end(): void {
    this.#over = true;
    for (const wait of this.#waiting.splice(0)) wait(null);
  }

  /** The next message; null when the call is over, 'silence' if nothing came in time. @param ms default: no limit */
  next(ms?: number): Promise<Buffer | null | 'silence'> {
    const message = this.messages[this.#read];
    if (message !== undefined) {
      this.#read++;
      return Promise.resolve(message);
    }
    if (this.#over) return Promise.resolve(null);
    return new Promise((resolve) => {
      let timer: NodeJS.Timeout | undefined;
      const wait = (arrived: Buffer | null): void => {
        clearTimeout(timer);
        if (arrived !== null) this.#read++;
        resolve(arrived);
      };
      this.#waiting.push(wait);
      if (ms === undefined) return;
      timer = setTimeout(() => {
        this.#waiting.splice(this.#waiting.indexOf(wait), 1);
        resolve('silence');
      }, ms);
    });
  }
}
