import type { DeviceClass, DeviceClassConfiguration } from '../../../api/api-types.js';
import { AGE, NAME } from '../columns.js';
import { defineKind } from '../define.js';
import { struct } from '../field-rules.js';
import { drop, GROUP, ITEMS_MAX, list, OPAQUE } from './device-rules.js';
import { SELECTORS } from './device-selector.js';

const prepare = ({ spec }: DeviceClass): void => drop([spec], 'extendedResourceName');

export const deviceClassKind = defineKind<DeviceClass>({
  group: GROUP,
  kind: 'DeviceClass',
  namespaced: false,
  hasGeneration: true,
  deleteReturnsObject: true,
  prepareForCreate: prepare,
  prepareForUpdate: prepare,
  validate: struct<DeviceClass>({
    spec: struct<DeviceClass['spec']>({
      selectors: SELECTORS,
      config: list(ITEMS_MAX, struct<DeviceClassConfiguration>({ opaque: OPAQUE })),
    }),
  }),
  columns: [NAME, AGE],
});
