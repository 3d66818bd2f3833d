/** Every page of keelctl's help has the commands, flags, types and defaults of etcdctl's, in its layout. */
import { expect, it } from 'vitest';
import type { Command } from '../../src/cli/common/command.js';
import { ROOT } from '../../src/cli/keelctl/tree.js';
import { runEtcdctl, runKeelctl, withoutOwnCommands } from '../support/programs/ctl.js';
import { describeNewestEtcd } from '../support/servers/stores.js';

function pages({ commands = [] }: Command, words: string[] = []): string[] {
  return [
    words.join(' '),
    ...commands.filter(({ isOwn }) => !isOwn).flatMap((sub) => pages(sub, [...words, sub.name])),
  ];
}

/** Leaves out the prose, which is each program's own: description, examples, and what a flag is for. `--in-parts` and `--compare` are Keel's own. */
function outline(help: string): string {
  return withoutOwnCommands(help)
    .slice(help.indexOf('Usage:'))
    .replace(/etcdctl(?!-)/g, 'keelctl')
    .replace(/^ +--(in-parts|compare) .*\n/m, '')
    .replace(/Examples:\n( {2}.*\n)+\n/, '')
    .replace(/^( +(?:-\w, )?--\S+(?: \w+)?) {2,}.*?( \(default .*\))?$/gm, '$1$2');
}

describeNewestEtcd('the help of keelctl', () => {
  // `completion` has a flag of Keel's own.
  it.each(pages(ROOT).filter((page) => page !== 'completion'))("is etcdctl's for '%s'", async (page) => {
    const args = [...page.split(' ').filter(Boolean), '--help'];
    const [ours, theirs] = [await runKeelctl({ args }), await runEtcdctl({ args })];
    expect({ ...ours, out: outline(ours.out) }).toEqual({ ...theirs, out: outline(theirs.out) });
  });
});
