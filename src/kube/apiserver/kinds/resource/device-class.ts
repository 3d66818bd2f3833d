import type { DeviceClass, DeviceClassConfiguration } from '../../../api/api-types.js';
import { AGE, NAME } from '../columns.js';
import { defineKind } from '../define.js';
import { ifSet, matches, struct } from '../field-rules.js';
import { isExtended } from '../resource-names.js';
import { GROUP, ITEMS_MAX, list, OPAQUE } from './device-rules.js';
import { SELECTORS } from './device-selector.js';

export const deviceClassKind = defineKind<DeviceClass>({
  group: GROUP,
  kind: 'DeviceClass',
  namespaced: false,
  hasGeneration: true,
  deleteReturnsObject: true,
  validate: struct<DeviceClass>({
    spec: struct<DeviceClass['spec']>({
      selectors: SELECTORS,
      extendedResourceName: ifSet(
        matches((name) => (isExtended(name) ? [] : ['must be a valid extended resource name'])),
      ),
      config: list(ITEMS_MAX, struct<DeviceClassConfiguration>({ opaque: OPAQUE })),
    }),
  }),
  columns: [NAME, AGE],
});
