/** Log of one run of a container, in memory: its last lines and its followers. */
import type { AgentLogLine } from '../../apiserver/http/index.js';

const LINES_MAX = 10_000;

export class LogBuffer {
  readonly #lines: AgentLogLine[] = [];
  readonly #followers = new Set<(line: AgentLogLine | null) => void>();
  #closed = false;

  write(at: number, text: string): void {
    if (this.#closed) return;
    const line = { at, text };
    this.#lines.push(line);
    // Trim in large steps: removing single lines would move the whole list each time.
    if (this.#lines.length > 2 * LINES_MAX) this.#lines.splice(0, this.#lines.length - LINES_MAX);
    for (const follower of [...this.#followers]) follower(line);
  }

  /** Ends the log, and all reads that follow it. */
  close(): void {
    this.#closed = true;
    for (const follower of [...this.#followers]) follower(null);
    this.#followers.clear();
  }

  /** Resolves at the end of the lines, or when following, once the log is closed. */
  read(
    query: { readonly follow: boolean; readonly tailLines?: number; readonly since?: number },
    onLine: (line: AgentLogLine) => void,
    signal: AbortSignal,
  ): Promise<void> {
    const { since = 0, tailLines } = query;
    let lines = this.#lines.slice(-LINES_MAX).filter((line) => line.at >= since);
    if (tailLines !== undefined) lines = tailLines === 0 ? [] : lines.slice(-tailLines);
    for (const line of lines) onLine(line);
    if (!query.follow || this.#closed || signal.aborted) return Promise.resolve();
    return new Promise((resolve) => {
      const end = (): void => {
        this.#followers.delete(follower);
        signal.removeEventListener('abort', end);
        resolve();
      };
      const follower = (line: AgentLogLine | null): void => {
        if (line === null) end();
        else onLine(line);
      };
      this.#followers.add(follower);
      signal.addEventListener('abort', end, { once: true });
    });
  }
}
