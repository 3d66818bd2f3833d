import type { Binding } from '../../../api/api-types.js';
import { CREATE_ONLY, defineKind } from '../define.js';

/** Not stored: binding writes a node's name into a pod. */
export const bindingKind = defineKind<Binding>({
  kind: 'Binding',
  verbs: CREATE_ONLY,
  validate(object) {
    const target = object.at('target');
    const { kind, name } = target.value;
    if (kind && kind !== 'Node') target.at('kind').notSupported(['Node', '<empty>']);
    if (!name) target.at('name').required();
    else if (/[/%]/.test(name)) target.at('name').invalid("may not contain '/'");
  },
});
