/** Help in the layout of cobra, the command library of etcdctl and etcdutl. */
import type { Command, Path } from './command.js';
import { inheritedFlags, leafOf, localFlags, pathName, summaryOf } from './command.js';
import type { FlagSpec } from './flags.js';
import { flag } from './flags.js';

const NAME_WIDTH_MIN = 11;

/** @returns keelctl's help: the description, the usage, and where the global flags are listed */
export function helpText(path: Path): string {
  const { long, short } = leafOf(path);
  const options = `Use "${path[0]!.name} options" for a list of global command-line options (applies to all commands).`;
  return `${long ?? short}\n\n${usageText(path)}${options}\n`;
}

/** @returns the usage line of a command, its subcommands and its flags */
export function usageText(path: Path): string {
  const leaf = leafOf(path);
  const root = path[0]!;
  const above = path.slice(0, -1).map((c) => c.name);
  const use = leaf.commands === undefined ? [...above, leaf.use, '[flags]'].join(' ') : `${pathName(path)} [command]`;
  const hidden = root.hidesFlags ? (root.persistent ?? []) : [];
  const isShown = (spec: FlagSpec): boolean => !hidden.includes(spec);
  const own = leaf === root && root.hidesFlags ? [] : [...localFlags(path), helpFlag(leaf)];
  const sections: [title: string, lines: readonly string[]][] = [
    ['Usage:', [`  ${use}`]],
    ...commandSections(path),
    ['Flags:', flagLines(own)],
    ['Global Flags:', flagLines(inheritedFlags(path).filter(isShown))],
  ];
  const texts = sections.filter(([, lines]) => lines.length > 0).map(([title, lines]) => [title, ...lines].join('\n'));
  if (leaf.commands !== undefined) {
    texts.push(`Use "${pathName(path)} [command] --help" for more information about a command.`);
  }
  return `${texts.join('\n\n')}\n`;
}

export function helpFlag({ name }: Command): FlagSpec {
  return flag('help', 'bool', 'false', `help for ${name}`, 'h');
}

function commandSections(path: Path): [string, string[]][] {
  const { commands = [], groups = { 'Available Commands:': commands } } = leafOf(path);
  const width = Math.max(NAME_WIDTH_MIN, ...commands.map((c) => c.name.length));
  return Object.entries(groups).map(([title, members]) => [
    title,
    byName(members).map((c) => `  ${c.name.padEnd(width)} ${summaryOf(path, c)}`),
  ]);
}

export function flagLines(specs: readonly FlagSpec[]): string[] {
  return unsortedFlagLines(byName(specs));
}

export function unsortedFlagLines(specs: readonly FlagSpec[]): string[] {
  const heads = specs.map((spec) => {
    const short = spec.short === undefined ? '    ' : `-${spec.short}, `;
    const kind = spec.type === 'bool' ? '' : ` ${spec.valueName ?? spec.type}`;
    return [`  ${short}--${spec.name}${kind}`, `${spec.usage}${defaultOf(spec)}`] as const;
  });
  const width = Math.max(...heads.map(([head]) => head.length)) + 3;
  return heads.map(([head, usage]) => head.padEnd(width) + usage);
}

function defaultOf({ type, value }: FlagSpec): string {
  if (type === 'string') return value === '' ? '' : ` (default "${value}")`;
  if (value === '' || value === '0' || value === 'false') return '';
  return ` (default ${type === 'strings' ? `[${value}]` : value})`;
}

export function byName<T extends { readonly name: string }>(list: readonly T[]): T[] {
  return [...list].sort((a, b) => (a.name < b.name ? -1 : 1));
}
