import { formatDurationMs } from '../../../base/go/duration.js';
import type { MemberConfig, moved, StartOptions } from '../../../store/embed/start-options.js';
import { memberDefaults } from '../../../store/embed/start-options.js';
import type { Flag, FlagKind } from './flag-set.js';

export interface Extra
  extends Partial<Pick<Flag, 'shown' | 'choices' | 'repeats' | 'takesDays' | 'inert' | 'unbuilt'>> {
  readonly option?: keyof StartOptions;
}

/** Setting that takes a flag's value, and whose default is the flag's. */
type Setting = { readonly config: keyof MemberConfig } | { readonly option: keyof typeof moved };

/** A flag without its group. */
export type Entry = readonly [name: string, kind: FlagKind, initial: string | Setting, help: string, extra?: Extra];

export function group(name: string, entries: readonly Entry[]): readonly Flag[] {
  return entries.map(([flag, kind, initial, help, extra]) => ({
    name: flag,
    kind,
    ...(typeof initial === 'string' ? { initial } : { initial: defaultText(initial, kind), ...initial }),
    help,
    group: name,
    ...extra,
  }));
}

function defaultText(setting: Setting, kind: FlagKind): string {
  const value = memberDefaults()['config' in setting ? setting.config : setting.option];
  return kind === 'duration' ? formatDurationMs(value as number).replace(/m0s$/, 'm') : String(value);
}
