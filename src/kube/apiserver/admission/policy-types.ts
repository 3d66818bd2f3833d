/** Checks the expressions of a policy against the types of what it is for, and notes in its status what is wrong. */

import type { ExpressionWarning, ValidatingAdmissionPolicy } from '../../api/api-types.js';
import type { CelType } from '../../api/cel/index.js';
import { CompileError, compileForWrite, compileVariables, DYN, declaredType } from '../../api/cel/index.js';
import { apiVersionOf } from '../../api/object.js';
import type { Kind, Kinds } from '../kinds/kind.js';
import type { AdmissionRequest } from '../rest/admission.js';
import { specChanged } from '../rest/metadata-rules.js';

const KINDS_MAX = 10;

export function noteTypes({ object, oldObject, subresource }: AdmissionRequest, kinds: Kinds): void {
  if (object === null || subresource !== '') return;
  const isNew = oldObject !== null && specChanged(object, oldObject);
  const policy = object as ValidatingAdmissionPolicy;
  const expressionWarnings = warningsOf(policy, kinds);
  policy.status = {
    ...policy.status,
    observedGeneration: (oldObject?.metadata.generation ?? 1) + (isNew ? 1 : 0),
    typeChecking: expressionWarnings.length === 0 ? {} : { expressionWarnings },
  };
}

function warningsOf({ spec }: ValidatingAdmissionPolicy, kinds: Kinds): ExpressionWarning[] {
  const checked = kindsOf(spec.matchConstraints, kinds).map((kind) => {
    const type = declaredType(kind.schema, kind.kind) ?? DYN;
    const types = { object: type, oldObject: type, ...(spec.paramKind && { params: DYN }) };
    const subject = `${apiVersionOf(kind)}, Kind=${kind.kind}`;
    return { subject, types: { ...types, ...compileVariables(spec.variables ?? [], types).types } };
  });
  return (spec.validations ?? []).flatMap((validation, i) =>
    (['expression', 'messageExpression'] as const).flatMap((field) => {
      const text = validation[field];
      const wrong = checked.flatMap(({ subject, types }) => {
        const why = text ? problemOf(text, types) : undefined;
        return why === undefined ? [] : [`${subject}: ${why}\n`];
      });
      return wrong.length === 0 ? [] : [{ fieldRef: `spec.validations[${i}].${field}`, warning: wrong.join('\n') }];
    }),
  );
}

function problemOf(text: string, types: Readonly<Record<string, CelType>>): string | undefined {
  try {
    compileForWrite(text, [], types);
    return undefined;
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    return error.message.replace('compilation failed: ', '');
  }
}

/** Kinds that the rules name without wildcards. */
function kindsOf(scope: ValidatingAdmissionPolicy['spec']['matchConstraints'], kinds: Kinds): Kind[] {
  const found = (scope?.resourceRules ?? []).flatMap(({ apiGroups = [], apiVersions = [], resources = [] }) =>
    kinds.all().filter(({ group, version, plural }) => {
      return apiGroups.includes(group) && apiVersions.includes(version) && resources.includes(plural);
    }),
  );
  return [...new Set(found)].slice(0, KINDS_MAX);
}
