/**
 * Expressions about a write: match conditions of webhooks, and policies. Source: pkg/admission/plugin/cel of
 * k8s.io/apiserver.
 */
import type { CompileOptions, Program } from './program.js';
import { CompileError, compile } from './program.js';
import type { CelField, CelType } from './types.js';
import { BOOL, DYN, formatType, INT, listOf, mapOf, STRING, struct, TIMESTAMP, typeOf } from './types.js';

const KIND = struct('kubernetes.GroupVersionKind', { group: STRING, version: STRING, kind: STRING });
const RESOURCE = struct('kubernetes.GroupVersionResource', { group: STRING, version: STRING, resource: STRING });
const CONDITION = struct('kubernetes.NamespaceCondition', {
  ...{ status: STRING, type: STRING, message: STRING, reason: STRING },
  lastTransitionTime: TIMESTAMP,
});

/** Types of the variables that every expression has. */
export const WRITE_VARIABLES = {
  object: DYN,
  oldObject: DYN,
  request: struct('kubernetes.AdmissionRequest', {
    ...{ kind: KIND, resource: RESOURCE, subResource: STRING },
    ...{ requestKind: KIND, requestResource: RESOURCE, requestSubResource: STRING },
    ...{ name: STRING, namespace: STRING, operation: STRING, dryRun: BOOL, options: DYN },
    userInfo: struct('kubernetes.UserInfo', {
      ...{ username: STRING, uid: STRING, groups: listOf(STRING) },
      extra: mapOf(STRING, listOf(STRING)),
    }),
  }),
  namespaceObject: struct('kubernetes.Namespace', {
    metadata: struct('kubernetes.NamespaceMetadata', {
      ...{ name: STRING, generateName: STRING, namespace: STRING, resourceVersion: STRING },
      ...{ labels: mapOf(STRING, STRING), annotations: mapOf(STRING, STRING), finalizers: listOf(STRING) },
      ...{ creationTimestamp: TIMESTAMP, deletionTimestamp: TIMESTAMP, generation: INT },
      ...{ UID: STRING, deletionGracePeriodSeconds: INT },
    }),
    spec: struct('kubernetes.NamespaceSpec', { finalizers: listOf(STRING) }),
    status: struct('kubernetes.NamespaceStatus', { conditions: listOf(CONDITION), phase: STRING }),
  }),
  authorizer: struct('kubernetes.authorization.Authorizer', {
    requestResource: typeOf('kubernetes.authorization.ResourceCheck'),
  }),
} as const;

/**
 * @param wanted types that the result may have; none for all
 * @param more variables besides the usual ones, and usual ones that are missing
 * @throws CompileError
 */
export function compileForWrite(
  text: string,
  wanted: readonly CelType[],
  more: Readonly<Record<string, CelType | undefined>> = {},
  options: CompileOptions = {},
): Program {
  const variables = Object.entries<CelType | undefined>({ ...WRITE_VARIABLES, ...more });
  const program = compile(text, new Map(variables.flatMap(([name, type]) => (type ? [[name, type]] : []))), options);
  const found = formatType(program.type, {});
  const names = wanted.map((type) => formatType(type, {}));
  if (names.length === 0 || names.includes(found)) return program;
  const one = names.length === 1 ? names[0] : `one of [${names.join(' ')}]`;
  throw new CompileError(`must evaluate to ${one} but got ${found}`);
}

export interface PolicyVariables {
  /** Types of what expressions of the policy may read besides the usual variables. */
  readonly types: Readonly<Record<string, CelType>>;
  readonly programs: ReadonlyMap<string, Program>;
  /** Texts of errors, by the variable's index. */
  readonly problems: ReadonlyMap<number, string>;
}

/** Compiles the variables of a policy. Each may read those before it. @param more variables besides the usual ones */
export function compileVariables(
  variables: readonly { readonly name: string; readonly expression: string }[],
  more: Readonly<Record<string, CelType>>,
  options: CompileOptions = {},
): PolicyVariables {
  const properties = new Map<string, CelField>();
  const programs = new Map<string, Program>();
  const problems = new Map<number, string>();
  const types = { ...more, variables: { kind: 'kubernetes.variables', params: [], fields: () => properties } };
  for (const [i, { name, expression }] of variables.entries()) {
    try {
      const program = compileForWrite(expression, [], types, options);
      programs.set(name, program);
      properties.set(name, { name, type: program.type });
    } catch (error) {
      if (!(error instanceof CompileError)) throw error;
      problems.set(i, error.message);
      if (expression.trim() !== '') properties.set(name, { name, type: DYN });
    }
  }
  return { types, programs, problems };
}
