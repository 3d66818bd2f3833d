import type { ClusterRoleBinding, RoleBinding, Subject } from '../../../api/api-types.js';
import { checkDnsSubdomain, checkPathSegment } from '../../../api/names.js';
import type { CellColumn } from '../columns.js';
import { AGE, NAME, text, wide } from '../columns.js';
import { defineKind } from '../define.js';
import type { Field } from '../field.js';

const GROUP = 'rbac.authorization.k8s.io';
const SUBJECTS = ['ServiceAccount', 'User', 'Group'];
type Binding = RoleBinding | ClusterRoleBinding;

function validateSubject(subject: Field<Subject>, isNamespaced: boolean): void {
  const { kind, apiGroup = '', namespace } = subject.value;
  if (!subject.value.name) subject.at('name').required();
  if (kind === 'ServiceAccount') {
    subject.at('name').optional(checkDnsSubdomain);
    if (apiGroup) subject.at('apiGroup').notSupported(['']);
    // In a RoleBinding the namespace defaults to its own.
    if (!isNamespaced && !namespace) subject.at('namespace').required();
  } else if (!SUBJECTS.includes(kind)) subject.at('kind').notSupported(SUBJECTS);
  else if (apiGroup !== GROUP) subject.at('apiGroup').notSupported([GROUP], apiGroup);
}

/** @param roles kinds that it may give */
function validateBinding(binding: Field<Binding>, roles: readonly string[], isNamespaced: boolean): void {
  binding.at('roleRef').at('apiGroup').oneOf([GROUP]);
  binding.at('roleRef').at('kind').oneOf(roles);
  binding.at('roleRef').at('name').mandatory(checkPathSegment);
  for (const subject of binding.at('subjects').items()) validateSubject(subject, isNamespaced);
}

function subjectsColumn(name: string, description: string, kind: string): CellColumn<Binding> {
  return wide(
    text(name, description, ({ subjects = [] }) => {
      const chosen = subjects.filter((subject) => subject.kind === kind);
      const isAccount = kind === 'ServiceAccount';
      return chosen.map((one) => (isAccount ? `${one.namespace ?? ''}/${one.name}` : one.name)).join(', ');
    }),
  );
}

const common = {
  group: GROUP,
  nameRule: 'path-segment',
  allowCreateOnUpdate: true,
  setDefaults({ subjects = [] }: Binding) {
    for (const subject of subjects) {
      if (subject.kind === 'User' || subject.kind === 'Group') subject.apiGroup ||= GROUP;
    }
  },
  validateUpdate: (binding: Field<Binding>, old: Binding) => binding.at('roleRef').unchanged(old.roleRef),
  columns: [
    NAME,
    text('Role', 'What is given.', ({ roleRef }: Binding) => `${roleRef.kind}/${roleRef.name}`),
    AGE,
    subjectsColumn('Users', 'To which users.', 'User'),
    subjectsColumn('Groups', 'To which groups.', 'Group'),
    subjectsColumn('ServiceAccounts', 'To which service accounts.', 'ServiceAccount'),
  ],
} as const;

export const roleBindingKind = defineKind<RoleBinding>({
  ...common,
  kind: 'RoleBinding',
  validate: (binding) => validateBinding(binding, ['Role', 'ClusterRole'], true),
});

export const clusterRoleBindingKind = defineKind<ClusterRoleBinding>({
  ...common,
  kind: 'ClusterRoleBinding',
  namespaced: false,
  validate: (binding) => validateBinding(binding, ['ClusterRole'], false),
});
