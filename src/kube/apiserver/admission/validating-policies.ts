/** Checks writes with the ValidatingAdmissionPolicies that bindings put in force. */

import { ApiError, forbidden } from '../../api/api-error.js';
import type {
  AuditAnnotation,
  MatchResources,
  ParamRef,
  ValidatingAdmissionPolicy,
  ValidatingAdmissionPolicyBinding,
  Validation,
} from '../../api/api-types.js';
import type { CelMap, PolicyVariables, Program, Value } from '../../api/cel/index.js';
import { BOOL, begin, compileVariables, DYN, Failure, fromJson, NULL, STRING } from '../../api/cel/index.js';
import type { JsonObject, KubeObject } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';
import { labelSelectorOf, matchesLabels } from '../../api/selectors/label-selector.js';
import type { Kind, Kinds } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import type { ExpressionTools } from './expressions.js';
import { conditionsHold, Evaluation, expressionOf, valuesFor } from './expressions.js';
import { noteTypes } from './policy-types.js';
import { REGISTRATION_GROUP, versionFor } from './webhook.js';

/** Most that a policy's expressions may cost for one request and one parameter. */
const COST_MAX = 10_000_000;
const MESSAGE_BYTES_MAX = 5 * 1024;
const CODES: Readonly<Record<string, number>> = {
  Forbidden: 403,
  Invalid: 422,
  RequestEntityTooLarge: 413,
  Unauthorized: 401,
};
const EVERYTHING = { operations: ['*'], apiGroups: ['*'], apiVersions: ['*'], resources: ['*/*'] };

interface Denial {
  readonly message: string;
  readonly reason?: string | undefined;
  /** Denies whatever the actions of the binding are: the policy or binding itself is wrong. */
  readonly always?: boolean;
}
/** Wrong configuration of a policy or binding. */
class PolicyError extends Error {
  override readonly name = 'PolicyError';
}

export class ValidatingPolicies implements AdmissionPlugin {
  readonly name = 'ValidatingAdmissionPolicy';
  readonly #tools: ExpressionTools;
  readonly #kinds: Kinds;
  /** Variables by the policy's object, which is shared and never changed. */
  readonly #variables = new WeakMap<ValidatingAdmissionPolicy, PolicyVariables>();

  readonly #notesTypes: boolean;

  /** @param notesTypes writes the status of policies, as a controller does in a cluster */
  constructor(tools: ExpressionTools, kinds: Kinds, notesTypes = true) {
    this.#notesTypes = notesTypes;
    this.#tools = tools;
    this.#kinds = kinds;
  }

  /** Checks the types of a policy itself. */
  async admit(request: AdmissionRequest): Promise<void> {
    const { group, kind } = request.kind;
    if (this.#notesTypes && group === REGISTRATION_GROUP && kind === 'ValidatingAdmissionPolicy')
      noteTypes(request, this.#kinds);
  }

  /** Asks all policies, and reports the first denial. */
  async validate(request: AdmissionRequest): Promise<void> {
    const { kind, name } = request;
    // A policy that refuses everything could not be removed otherwise.
    if (kind.group === REGISTRATION_GROUP && kind.plural.includes('admissionpolic')) return;
    const bindings = await this.#list<ValidatingAdmissionPolicyBinding>('validatingadmissionpolicybindings');
    if (bindings.length === 0) return;
    let first: ApiError | undefined;
    for (const policy of await this.#list<ValidatingAdmissionPolicy>('validatingadmissionpolicies')) {
      const own = bindings.filter(({ spec }) => spec.policyName === policy.metadata.name);
      for await (const { binding, message, reason = 'Invalid', always } of this.#denials(policy, own, request)) {
        const by = `ValidatingAdmissionPolicy '${policy.metadata.name}' with binding '${binding.metadata.name}'`;
        if (!always && binding.spec.validationActions?.includes('Warn')) {
          request.warn(`Validation failed for ${by}: ${message}`);
        }
        if (!always && !binding.spec.validationActions?.includes('Deny')) continue;
        const why = `${by} denied request: ${message}`;
        const error = forbidden(kind, name, why, [{ message: why }]);
        first ??= new ApiError(CODES[reason] ?? 422, reason, error.message, error.details);
      }
    }
    if (first !== undefined) throw first;
  }

  async #list<T extends KubeObject>(plural: string): Promise<T[]> {
    const found = (await this.#tools.objects.list(REGISTRATION_GROUP, plural, '')) as T[];
    return found.sort((a, b) => (a.metadata.name! < b.metadata.name! ? -1 : 1));
  }

  async *#denials(
    policy: ValidatingAdmissionPolicy,
    bindings: readonly ValidatingAdmissionPolicyBinding[],
    request: AdmissionRequest,
  ): AsyncGenerator<Denial & { binding: ValidatingAdmissionPolicyBinding }> {
    const kind = bindings.length === 0 ? null : await this.#matching(policy.spec.matchConstraints, request);
    if (kind === null) return;
    for (const binding of bindings) {
      const { matchResources, paramRef } = binding.spec;
      if (matchResources !== undefined && (await this.#matching(matchResources, request)) === null) continue;
      try {
        for (const param of await this.#params(policy, paramRef, request)) {
          const values = await valuesFor(request, kind, this.#tools);
          values.set('params', fromJson(param as JsonObject | null));
          for (const denial of await this.#judge(policy, values)) yield { binding, ...denial };
        }
      } catch (error) {
        if (!(error instanceof PolicyError)) throw error;
        if (policy.spec.failurePolicy === 'Ignore') continue;
        yield { binding, message: `failed to configure binding: ${error.message}`, always: true };
      }
    }
  }

  /** Version of the kind that is matched; null for none. */
  async #matching(resources: MatchResources = {}, request: AdmissionRequest): Promise<Kind | null> {
    const { resourceRules = [], excludeResourceRules = [], ...rest } = resources;
    const { objects } = this.#tools;
    const excluded = { matchPolicy: resources.matchPolicy, rules: excludeResourceRules };
    if ((await versionFor(excluded, request, objects, this.#kinds)) !== null) return null;
    const rules = resourceRules.length === 0 ? [EVERYTHING] : resourceRules;
    return versionFor({ ...rest, rules }, request, objects, this.#kinds);
  }

  /** @throws PolicyError */
  async #params(
    { spec: { paramKind } }: ValidatingAdmissionPolicy,
    ref: ParamRef | undefined,
    request: AdmissionRequest,
  ): Promise<(KubeObject | null)[]> {
    if (paramKind === undefined || ref === undefined) return [null];
    const { apiVersion = '', kind: kindName = '' } = paramKind;
    const { group, version } = parseApiVersion(apiVersion);
    const kind = this.#kinds.findKind(group, version, kindName);
    if (kind === undefined) throw new PolicyError(`paramKind kind \`${apiVersion}, Kind=${kindName}\` not known`);
    if (ref.namespace && !kind.namespaced) {
      throw new PolicyError('paramRef.namespace must not be provided for a cluster-scoped `paramKind`');
    }
    const namespace = kind.namespaced ? ref.namespace || request.namespace : '';
    if (kind.namespaced && namespace === '') {
      throw new PolicyError('cannot use namespaced paramRef in policy binding that matches cluster-scoped resources');
    }
    const { objects } = this.#tools;
    const selector = labelSelectorOf(ref.selector ?? {});
    const found = ref.name
      ? [await objects.get(group, kind.plural, namespace, ref.name)].filter((param) => param !== null)
      : (await objects.list(group, kind.plural, namespace)).filter((o) => matchesLabels(selector, o.metadata.labels));
    if (found.length === 0 && ref.parameterNotFoundAction === 'Deny') {
      throw new PolicyError('no params found for policy binding with `Deny` parameterNotFoundAction');
    }
    return found;
  }

  async #judge(policy: ValidatingAdmissionPolicy, values: Map<string, Value>): Promise<Denial[]> {
    const { failurePolicy, matchConditions = [], validations = [], auditAnnotations = [] } = policy.spec;
    const { types, programs } = this.#variablesOf(policy);
    const holds = await conditionsHold(matchConditions, failurePolicy, values, types);
    if (holds instanceof Failure) return [{ message: holds.message }];
    if (!holds) return [];
    const evaluation = new Evaluation(values, COST_MAX);
    values.set('variables', new Variables(programs, values, evaluation));
    const denials: Denial[] = [];
    for (const validation of validations) {
      const value = await evaluation.run(expressionOf(validation, validation.expression, [BOOL], types));
      if (value instanceof Failure) {
        if (failurePolicy !== 'Ignore') denials.push({ message: value.message });
      } else if (value !== true) {
        denials.push({ message: await messageOf(validation, evaluation, types), reason: validation.reason });
      }
    }
    // There is no audit log to write to, but an annotation that fails counts.
    for (const annotation of failurePolicy === 'Ignore' ? [] : auditAnnotations) {
      const failure = await annotationFailure(annotation, evaluation, types);
      if (failure !== undefined) denials.push(failure);
    }
    return denials;
  }

  #variablesOf(policy: ValidatingAdmissionPolicy): PolicyVariables {
    let known = this.#variables.get(policy);
    if (known === undefined) {
      known = compileVariables(
        policy.spec.variables ?? [],
        { ...(policy.spec.paramKind && { params: DYN }) },
        { isStored: true },
      );
      this.#variables.set(policy, known);
    }
    return known;
  }
}

async function annotationFailure(
  annotation: AuditAnnotation,
  evaluation: Evaluation,
  types: PolicyVariables['types'],
): Promise<Denial | undefined> {
  const value = await evaluation.run(expressionOf(annotation, annotation.valueExpression, [STRING, NULL], types));
  return value instanceof Failure ? { message: value.message, always: true } : undefined;
}

async function messageOf(
  validation: Validation,
  evaluation: Evaluation,
  types: PolicyVariables['types'],
): Promise<string> {
  const { expression, message = '', messageExpression = '' } = validation;
  if (messageExpression !== '') {
    const said = await evaluation.run(expressionOf(validation, messageExpression, [STRING], types));
    const text = typeof said === 'string' ? said.trim() : '';
    if (text !== '' && !text.includes('\n') && Buffer.byteLength(text) <= MESSAGE_BYTES_MAX) return text;
  }
  return message.trim() || `failed expression: ${expression.trim()}`;
}

/** Variables of a policy, each evaluated when it is first read. */
class Variables implements CelMap {
  readonly #programs: ReadonlyMap<string, Program>;
  readonly #values: ReadonlyMap<string, Value>;
  readonly #evaluation: Evaluation;
  readonly #begun = new Map<string, ReturnType<typeof begin>>();
  readonly #known = new Map<string, Value>();

  constructor(programs: ReadonlyMap<string, Program>, values: ReadonlyMap<string, Value>, evaluation: Evaluation) {
    this.#programs = programs;
    this.#values = values;
    this.#evaluation = evaluation;
  }

  get size(): number {
    return this.#programs.size;
  }
  keys(): readonly Value[] {
    return [...this.#programs.keys()];
  }

  /** @throws Pause if others should be let in before it is known */
  get(key: Value): Value | undefined {
    const name = String(key);
    const program = this.#programs.get(name);
    if (program === undefined || this.#known.has(name)) return this.#known.get(name);
    const go = this.#begun.get(name) ?? begin(program, (variable) => this.#values.get(variable));
    this.#begun.set(name, go);
    const { value, cost } = go();
    this.#evaluation.spend(cost);
    const failed = (why: string) => new Failure(`composited variable "${name}" fails to evaluate: ${why}`);
    this.#known.set(name, value instanceof Failure ? failed(value.message) : value);
    return this.#known.get(name);
  }
}
