import type { Lease } from '../../../api/api-types.js';
import { AGE, NAME, text } from '../columns.js';
import { defineKind } from '../define.js';

/** Coordinated leader election is off, as in Kubernetes by default. */
function dropElection({ spec }: Lease): void {
  delete spec.strategy;
  delete spec.preferredHolder;
}

export const leaseKind = defineKind<Lease>({
  group: 'coordination.k8s.io',
  kind: 'Lease',
  allowCreateOnUpdate: true,
  allowUnconditionalUpdate: false,
  prepareForCreate: dropElection,
  prepareForUpdate: dropElection,
  validate(object) {
    const seconds = object.at('spec').at('leaseDurationSeconds');
    object.at('spec').notNegative('leaseTransitions');
    if (seconds.value !== undefined && seconds.value <= 0) seconds.invalid('must be greater than 0');
  },
  columns: [NAME, text('Holder', 'Who has it.', ({ spec }) => spec.holderIdentity ?? ''), AGE],
});
