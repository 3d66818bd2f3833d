/** Makes the page of all programs' flags from their tables. Commands without a table show their own help. */
import { execFileSync } from 'node:child_process';
import { builtFile, code, importBuilt, page, prose, table } from './pages.mjs';

export async function flagsPage() {
  const { serverFlags } = await importBuilt('src/cli/keel/server/server-flags.ts');
  const { acceptedKubeFlags } = await importBuilt('src/cli/keel/kube/kube-flags.ts');
  const { ROOT } = await importBuilt('src/cli/keelctl/tree.ts');
  const { UTILITY } = await importBuilt('src/cli/keelutl/tree.ts');
  const keel = await builtFile('src/cli/keel.ts');
  const helpOf = (...words) => execFileSync(process.execPath, [keel, ...words, '--help'], { encoding: 'utf8' }).trim();
  const fenced = (text) => `\`\`\`text\n${text}\n\`\`\``;
  const usage = helpOf();
  const others = [...usage.matchAll(/^ {2}keel ([a-z-]+)/gm)]
    .map(([, command]) => command)
    .filter((command) => !['server', 'kube', 'completion', 'version'].includes(command));
  return page('flags', {
    keel: fenced(usage),
    server: flagGroups(serverFlags),
    kube: flagGroups(acceptedKubeFlags),
    others: others.map((command) => `## keel ${command}\n\n${fenced(helpOf(command))}`).join('\n\n'),
    keelctl: commandTree(ROOT),
    keelutl: commandTree(UTILITY),
  });
}

/** A table for each group of flags. Flags without effect, and refused ones that have no group, are listed last. */
function flagGroups(flags) {
  const effective = flags.filter((flag) => flag.inert === undefined && flag.group !== '');
  const sections = [...new Set(effective.map((flag) => flag.group))].map((group) => {
    const rows = effective.filter((flag) => flag.group === group).map(flagRow);
    return `### ${group}\n\n${table(['flag', 'default', 'meaning'], rows)}`;
  });
  const refused = flags.filter((flag) => flag.group === '');
  return [
    ...sections,
    ...byReason('Accepted without effect', flags, 'inert'),
    ...byReason('Rejected', refused, 'unbuilt'),
  ].join('\n\n');
}

/** A section for the flags that have a reason in this field, or none. */
function byReason(title, flags, field) {
  const reasons = new Set(flags.flatMap((flag) => flag[field] ?? []));
  const rows = [...reasons].map((reason) => [
    flags
      .filter((flag) => flag[field] === reason)
      .map((flag) => code(`--${flag.name}`))
      .join(', '),
    prose(reason),
  ]);
  return rows.length === 0 ? [] : [`### ${title}\n\n${table(['flags', 'reason'], rows)}`];
}

function flagRow({ name, shown, initial, help, unbuilt }) {
  const refusal = unbuilt === undefined ? '' : `**Only the default is accepted: ${unbuilt}.**`;
  return [code(`--${name}`), code(shown ?? initial), prose(`${help} ${refusal}`.trim())];
}

/** The global flags of keelctl or keelutl, then one table of its commands, each followed by its own flags. */
function commandTree(root) {
  const specRow = ({ name, short, value, usage }) => [
    code(short === undefined ? `--${name}` : `-${short}, --${name}`),
    code(value),
    prose(usage),
  ];
  const rowsOf = (command, above) => {
    const flags = [...(command.flags ?? []), ...(command.persistent ?? [])].map(specRow);
    const own = [[`**${code([...above, command.use].join(' '))}**`, '', prose(command.short)], ...flags];
    const below = (command.commands ?? []).flatMap((sub) => rowsOf(sub, [...above, command.name]));
    return below.length > 0 && flags.length === 0 ? below : [...own, ...below];
  };
  const commands = root.commands.flatMap((command) => rowsOf(command, []));
  return [
    table(['global flag', 'default', 'meaning'], root.persistent.map(specRow)),
    table(['command and its flags', 'default', 'meaning'], commands),
  ].join('\n\n');
}
