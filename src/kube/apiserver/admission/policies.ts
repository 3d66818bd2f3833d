/** Finds the policies, bindings and parameters of a request, and gives their expressions their variables. */

import type {
  MatchResources,
  ParamRef,
  ValidatingAdmissionPolicy,
  ValidatingAdmissionPolicyBinding,
} from '../../api/api-types.js';
import type { CelMap, PolicyVariables, Program, Value } from '../../api/cel/index.js';
import { begin, compileVariables, DYN, Failure, fromJson } from '../../api/cel/index.js';
import type { JsonObject, KubeObject } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';
import { labelSelectorOf, matchesLabels } from '../../api/selectors/label-selector.js';
import type { Kind, Kinds, ObjectReader } from '../kinds/kind.js';
import type { AdmissionRequest } from '../rest/admission.js';
import type { ExpressionTools } from './expressions.js';
import { Evaluation, valuesFor } from './expressions.js';
import { REGISTRATION_GROUP, versionFor } from './webhook.js';

/** Most that a policy's expressions may cost for one request and one parameter. */
const COST_MAX = 10_000_000;
const EVERYTHING = { operations: ['*'], apiGroups: ['*'], apiVersions: ['*'], resources: ['*/*'] };
/** Groups of questions to the server, which no policy sees. */
const REVIEWS = ['authentication.k8s.io', 'authorization.k8s.io'];

type Policy = Pick<ValidatingAdmissionPolicy, 'metadata' | 'spec'>;
type Binding = Pick<ValidatingAdmissionPolicyBinding, 'metadata' | 'spec'>;

export interface Invocation<P = Policy, B = Binding> {
  readonly policy: P;
  readonly binding: B;
  /** Version in which expressions see the object. */
  readonly kind: Kind;
  readonly param: KubeObject | null;
  /** Says why the binding cannot be used. */
  readonly problem?: string;
}

/** Yields what matches a request, by the names of policies and then of bindings. */
export async function* invocationsOf<P extends Policy, B extends Binding>(
  sort: 'mutating' | 'validating',
  request: AdmissionRequest,
  { objects }: ExpressionTools,
  kinds: Kinds,
): AsyncGenerator<Invocation<P, B>> {
  const { group, plural } = request.kind;
  // A policy that refuses everything could not be removed otherwise.
  if ((group === REGISTRATION_GROUP && plural.includes('admissionpolic')) || REVIEWS.includes(group)) return;
  const list = async <T extends Policy | Binding>(name: string) =>
    ((await objects.list(REGISTRATION_GROUP, `${sort}admission${name}`, '')) as unknown as T[]).sort((a, b) =>
      a.metadata.name! < b.metadata.name! ? -1 : 1,
    );
  const bindings = await list<B>('policybindings');
  for (const policy of bindings.length === 0 ? [] : await list<P>('policies')) {
    const own = bindings.filter(({ spec }) => spec.policyName === policy.metadata.name);
    const kind = own.length === 0 ? null : await matching(policy.spec.matchConstraints, request, objects, kinds);
    if (kind === null) continue;
    for (const binding of own) {
      const { matchResources, paramRef } = binding.spec;
      if (matchResources !== undefined && (await matching(matchResources, request, objects, kinds)) === null) continue;
      const params = await paramsOf(policy, paramRef, request, objects, kinds);
      if (typeof params !== 'string') for (const param of params) yield { policy, binding, kind, param };
      else yield { policy, binding, kind, param: null, problem: `failed to configure binding: ${params}` };
    }
  }
}

/** Version of the kind that is matched; null for none. */
async function matching(
  resources: MatchResources | undefined,
  request: AdmissionRequest,
  objects: ObjectReader,
  kinds: Kinds,
): Promise<Kind | null> {
  const { resourceRules = [], excludeResourceRules = [], ...rest } = resources ?? {};
  const excluded = { matchPolicy: resources?.matchPolicy, rules: excludeResourceRules };
  if ((await versionFor(excluded, request, objects, kinds)) !== null) return null;
  const rules = resourceRules.length === 0 ? [EVERYTHING] : resourceRules;
  return versionFor({ ...rest, rules }, request, objects, kinds);
}

/** @returns a text if the policy or binding is wrong */
async function paramsOf(
  { spec: { paramKind } }: Policy,
  ref: ParamRef | undefined,
  request: AdmissionRequest,
  objects: ObjectReader,
  kinds: Kinds,
): Promise<(KubeObject | null)[] | string> {
  if (paramKind === undefined || ref === undefined) return [null];
  const { apiVersion = '', kind: kindName = '' } = paramKind;
  const { group, version } = parseApiVersion(apiVersion);
  const kind = kinds.findKind(group, version, kindName);
  if (kind === undefined) return `paramKind kind \`${apiVersion}, Kind=${kindName}\` not known`;
  if (ref.namespace && !kind.namespaced) {
    return 'paramRef.namespace must not be provided for a cluster-scoped `paramKind`';
  }
  const namespace = kind.namespaced ? ref.namespace || request.namespace : '';
  if (kind.namespaced && namespace === '') {
    return 'cannot use namespaced paramRef in policy binding that matches cluster-scoped resources';
  }
  const selector = labelSelectorOf(ref.selector ?? {});
  const found = ref.name
    ? [await objects.get(group, kind.plural, namespace, ref.name, version)].filter((param) => param !== null)
    : (await objects.list(group, kind.plural, namespace, version)).filter((o) =>
        matchesLabels(selector, o.metadata.labels),
      );
  if (found.length === 0 && ref.parameterNotFoundAction === 'Deny') {
    return 'no params found for policy binding with `Deny` parameterNotFoundAction';
  }
  return found;
}

export async function valuesOf(
  { kind, param }: Invocation,
  request: AdmissionRequest,
  tools: ExpressionTools,
): Promise<Map<string, Value>> {
  return (await valuesFor(request, kind, tools)).set('params', fromJson(param as JsonObject | null));
}

/** Variables by the policy's object, which is shared and never changed. */
const compiled = new WeakMap<Policy, PolicyVariables>();

export function variablesOf(policy: Policy): PolicyVariables {
  const { variables = [], paramKind } = policy.spec;
  if (!compiled.has(policy)) {
    compiled.set(policy, compileVariables(variables, { ...(paramKind && { params: DYN }) }, { isStored: true }));
  }
  return compiled.get(policy)!;
}

/** Begins an evaluation with a full budget, and adds the policy's variables to the values. */
export function evaluationOf(policy: Policy, values: Map<string, Value>): Evaluation {
  const evaluation = new Evaluation(values, COST_MAX);
  values.set('variables', new Variables(variablesOf(policy).programs, values, evaluation));
  return evaluation;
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
