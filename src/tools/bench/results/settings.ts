/** Shows the settings of a result as the user writes them. */
import type { SizeRange } from '../options.js';
import { isSweep } from '../options.js';
import type { Result } from './result.js';

/** The other settings have the name of their flag. */
const NAMES: Readonly<Record<string, string>> = {
  readPercent: '--read-percent',
  valueBytes: '--value-size',
  durationMs: '--duration',
  p99LimitMs: '--p99',
  faults: '--fault',
  compacts: '--compact',
  hasTls: '--tls',
  podBytes: '--pod-size',
  warmWrites: '--warm',
  machine: 'the machine',
};

const NOT_SET = 'not set';

export const flagOf = (name: string): string => NAMES[name] ?? `--${name}`;

export function settingText(name: string, settings: Result['settings']): string {
  const value = settings[name] ?? false;
  // Members that the benchmark has started are compacted without the flag.
  if (name === 'compacts' && settings.endpoints === undefined) return NOT_SET;
  if (value === false || value === Infinity) return NOT_SET;
  if (value === true) return 'set';
  if (Array.isArray(value)) return value.join(name === 'faults' ? ' --fault ' : ',') || NOT_SET;
  if (name === 'podBytes') return [...new Set([(value as SizeRange).min, (value as SizeRange).max])].join('-');
  return name.endsWith('Ms') ? `${value}ms` : `${value}`;
}

export function flagsOf(settings: Result['settings']): string {
  const flags = Object.keys(settings).flatMap((name) => {
    const text = settingText(name, settings);
    if (name === 'machine' || text === NOT_SET) return [];
    return settings[name] === true ? flagOf(name) : `${flagOf(name)} ${text}`;
  });
  return [...flags, ...(isSweep(settings) ? ['--sweep'] : [])].join(' ');
}
