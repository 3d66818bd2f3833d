/** A table of protections: each row starts a real program with some flags, and tries clients against it. */
import { expect, test } from 'vitest';

/** Tries one client. @returns whether it got what it asked for */
export type Attempt<Server> = (server: Server) => Promise<boolean>;

export interface Protection<Server> {
  readonly title: string;
  /** Each flag is written as `--name=value` or `--name`. */
  readonly flags: readonly string[];
  readonly env?: Record<string, string>;
  readonly admits: readonly Attempt<Server>[];
  readonly rejects: readonly Attempt<Server>[];
}

export function testProtections<Server extends AsyncDisposable>(
  rows: readonly Protection<Server>[],
  start: (row: Protection<Server>) => Promise<Server>,
): void {
  test.each(rows.map((row) => [row.title, row] as const))('%s', async (_, row) => {
    expect(row.admits).not.toEqual([]);
    expect(row.rejects).not.toEqual([]);
    await using server = await start(row);
    for (const [i, attempt] of row.rejects.entries()) expect(await attempt(server), `rejects[${i}]`).toBe(false);
    // On a busy machine, a time limit of the program may end a rightful attempt.
    for (const [i, attempt] of row.admits.entries())
      await expect.poll(() => attempt(server), { message: `admits[${i}]` }).toBe(true);
  });
}

/** @returns those of the flags' names that no row has */
export function untried(names: readonly string[], rows: readonly { readonly flags: readonly string[] }[]): string[] {
  const tried = new Set(rows.flatMap(({ flags }) => flags.map((flag) => flag.split('=')[0])));
  return names.filter((name) => !tried.has(`--${name}`));
}
