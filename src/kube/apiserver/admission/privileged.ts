/** --allow-privileged=false: refuses privileged containers in pods and in their templates. */

import type { Container } from '../../api/api-types.js';
import { forbiddenField, invalidObject } from '../../api/field-error.js';
import type { Loose } from '../../api/object.js';
import type { AdmissionPlugin } from '../rest/admission.js';

/** Where built-in kinds have the spec of a pod. */
const SPECS = ['spec', 'template.spec', 'spec.template.spec', 'spec.jobTemplate.spec.template.spec'];
const LISTS = SPECS.flatMap((spec) =>
  ['containers', 'initContainers', 'ephemeralContainers'].map((list) => `${spec}.${list}`),
);

export const noPrivileged = {
  name: 'AllowPrivileged',
  async validate({ kind, subresource, name, object }) {
    if (kind.schema.ref === undefined || !['', 'ephemeralcontainers'].includes(subresource)) return;
    const errors = LISTS.flatMap((path) => {
      const containers: Container[] = path.split('.').reduce((part: Loose, field) => part?.[field], object) ?? [];
      return containers.flatMap(({ securityContext }, i) =>
        securityContext?.privileged
          ? [forbiddenField(`${path}[${i}].securityContext.privileged`, 'disallowed by cluster policy')]
          : [],
      );
    });
    if (errors.length > 0) throw invalidObject(kind.group, kind.kind, name, errors);
  },
} satisfies AdmissionPlugin;
