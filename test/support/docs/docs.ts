import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Program } from '../programs/binaries.js';
import { REPO_ROOT } from '../programs/binaries.js';

/** A fenced block of a page. */
export interface Block {
  readonly page: string;
  /** Number of the block's first line. */
  readonly line: number;
  /** After the fence: `sh`, `text`, `ts` ... */
  readonly language: string;
  readonly text: string;
  /** `<!-- not run: WHY -->` on the line before it. */
  readonly notRun: string | undefined;
}

/** The page that shows the whole output of each step. The others show excerpts. */
export const TUTORIAL = 'docs/tutorial.md';

/** Pages whose commands take long, with the programs that they need besides ours. */
export const LONG_PAGES: ReadonlyMap<string, Program[]> = new Map([
  [TUTORIAL, ['kubectl']],
  ['docs/store/operations.md', []],
  ['docs/store/members.md', []],
  ['docs/store/migrating.md', ['etcd', 'etcdctl']],
  ['docs/store/other-moves.md', ['etcd', 'etcdctl']],
  ['docs/deploy/import.md', ['etcd', 'etcdctl', 'etcdutl']],
  ['docs/store/troubleshooting.md', []],
  ['docs/store/runbook.md', []],
  ['docs/store/backup.md', []],
  ['docs/store/undo.md', []],
  ['docs/store/versions.md', ['keel-previous']],
]);

/** Pages whose commands need a clone, or run until Ctrl-C. test/docs/pasted.test.ts runs them. */
export const PASTED_PAGES = ['README.md', 'docs/store/keelctl.md', 'docs/store/fault-tests.md'] as const;

/** The pages that people read, by their paths from the root. */
export function pages(): string[] {
  const docs = readdirSync(join(REPO_ROOT, 'docs'), { recursive: true, encoding: 'utf8' })
    .filter((name) => name.endsWith('.md'))
    .map((name) => name.replaceAll('\\', '/'));
  return ['README.md', ...docs.sort().map((name) => `docs/${name}`)];
}

export function blocksOf(page: string): Block[] {
  const lines = readFileSync(join(REPO_ROOT, page), 'utf8').split('\n');
  const blocks: Block[] = [];
  for (let i = 0; i < lines.length; i++) {
    // A setup block creates what the page assumes that its readers already have.
    if (lines[i] === '<!-- setup') {
      const end = lines.indexOf('-->', i);
      const text = lines.slice(i + 1, end).join('\n');
      blocks.push({ page, line: i + 2, language: 'sh', text, notRun: undefined });
      i = end;
      continue;
    }
    const name = /^<!-- test: (\S+) -->$/.exec(lines[i]!)?.[1];
    if (name !== undefined) blocks.push({ page, line: i + 1, language: 'test', text: name, notRun: undefined });
    const fence = /^```(\w*)$/.exec(lines[i]!);
    if (fence === null) continue;
    const before = lines.slice(0, i).findLast((l) => l.trim() !== '');
    const end = lines.indexOf('```', i + 1);
    if (end < 0) throw new Error(`${page}:${i + 1}: the block has no end`);
    const notRun = /^<!-- not run: (.+) -->$/.exec(before ?? '')?.[1];
    blocks.push({ page, line: i + 2, language: fence[1]!, text: lines.slice(i + 1, end).join('\n'), notRun });
    i = end;
  }
  return blocks;
}

/** A block of commands with its expected output, if the page gives one right after it. */
export interface Step {
  readonly block: Block;
  readonly prints: readonly string[];
}

/** Returns the steps of a page. A line `<!-- test: NAME -->` adds those of test/docs/steps/NAME.md at its place. */
export function stepsOf(page: string): Step[] {
  const blocks = blocksOf(page);
  return blocks.flatMap((block, i) => {
    if (block.language === 'test') return stepsOf(`test/docs/steps/${block.text}.md`);
    if (block.language !== 'sh' || block.notRun !== undefined) return [];
    const next = blocks[i + 1];
    const follows = next?.language === 'text' && next.line === block.line + block.text.split('\n').length + 2;
    return [{ block, prints: follows ? next.text.split('\n') : [] }];
  });
}

/** A line of a page against a line that was printed: `...` stands for anything. */
export function printedAs(expected: string, printed: string): boolean {
  const parts = expected.split('...').map((part) => part.replace(/[.*+?^${}()|[\]\\]/g, '\\$&'));
  return new RegExp(`^${parts.join('.*')}$`).test(printed);
}

/** Whether the lines of a page are all the printed lines, in their order. A line `...` stands for any number of lines. */
export function printedWholeAs([first, ...rest]: readonly string[], printed: readonly string[]): boolean {
  if (first === undefined) return printed.length === 0;
  if (first === '...') return [...printed, ''].some((_, skipped) => printedWholeAs(rest, printed.slice(skipped)));
  return printed.length > 0 && printedAs(first, printed[0]!) && printedWholeAs(rest, printed.slice(1));
}
