/** Rules common to PersistentVolumes and PersistentVolumeClaims. */
import type { Field } from '../field.js';

const SHORT: Readonly<Record<string, string>> = {
  ReadWriteOnce: 'RWO',
  ReadOnlyMany: 'ROX',
  ReadWriteMany: 'RWX',
  ReadWriteOncePod: 'RWOP',
};
const MODES = Object.keys(SHORT).sort();

/** `RWO,ROX` */
export function accessModesText(modes: readonly string[] = []): string {
  return Object.keys(SHORT)
    .flatMap((mode) => (modes.includes(mode) ? [SHORT[mode]] : []))
    .join(',');
}

export function validateAccessModes(modes: Field<string[] | undefined>, need?: string): void {
  const { value = [] } = modes;
  modes.notEmpty(need);
  for (const mode of value) if (!MODES.includes(mode)) modes.notSupported(MODES, mode);
  if (value.includes('ReadWriteOncePod') && value.length > 1) {
    modes.forbidden('may not use ReadWriteOncePod with other access modes');
  }
}

export const VOLUME_MODES = ['Block', 'Filesystem'];
export const POSITIVE = 'must be greater than zero';
