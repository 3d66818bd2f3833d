/** Changes objects by the MutatingAdmissionPolicies that bindings put in force. */

import { ApiError, forbidden, internalError } from '../../api/api-error.js';
import type { MutatingAdmissionPolicy, MutatingAdmissionPolicyBinding, Mutation } from '../../api/api-types.js';
import type { Value } from '../../api/cel/index.js';
import { Failure, PATCH_NAMES, toJson } from '../../api/cel/index.js';
import { copyJson, isJsonObject } from '../../api/json-value.js';
import type { JsonObject, JsonValue, KubeObject } from '../../api/object.js';
import { mergeConfig } from '../../api/patch/apply/merge.js';
import { jsonPatchSteps, PatchTestFailed } from '../../api/patch/json-patch.js';
import { conform, TypeMismatchError } from '../../api/schema/conform.js';
import type { Schema } from '../../api/schema/schema.js';
import { runYielding } from '../../util/turn.js';
import { PATCH_TYPES } from '../kinds/admissionregistration/mutating-policy.js';
import type { Kind, Kinds } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import { converted, replaceFields } from './equivalent.js';
import type { ExpressionTools } from './expressions.js';
import { conditionsHold, expressionOf } from './expressions.js';
import type { Invocation } from './policies.js';
import { evaluationOf, invocationsOf, valuesOf, variablesOf } from './policies.js';

type Call = Invocation<MutatingAdmissionPolicy, MutatingAdmissionPolicyBinding>;

export class MutatingPolicies implements AdmissionPlugin {
  readonly name = 'MutatingAdmissionPolicy';
  readonly #tools: ExpressionTools;
  readonly #kinds: Kinds;
  /** Calls that are to be repeated, for each request that a policy was applied to. */
  readonly #again = new WeakMap<AdmissionRequest, Set<string>>();

  constructor(tools: ExpressionTools, kinds: Kinds) {
    this.#tools = tools;
    this.#kinds = kinds;
  }

  /** Whether the mutating plug-ins have to run a second time. */
  wasApplied(request: AdmissionRequest): boolean {
    return this.#again.has(request);
  }

  /** The second run for a request applies only policies with reinvocationPolicy IfNeeded. */
  async admit(request: AdmissionRequest): Promise<void> {
    const only = this.#again.get(request);
    const causes: { message: string }[] = [];
    const calls: AsyncIterable<Call> = invocationsOf('mutating', request, this.#tools, this.#kinds);
    // All are matched before any changes the object.
    const matched: Call[] = [];
    for await (const call of calls) matched.push(call);
    for (const call of matched) {
      const { policy, binding, param, problem } = call;
      const key = [binding.metadata.name, param?.metadata.namespace, param?.metadata.name].join('/');
      if (only?.has(key) === false) continue;
      const problems = problem === undefined ? await this.#invoke(call, request, key) : [problem];
      const by = `policy '${policy.metadata.name}' with binding '${binding.metadata.name}'`;
      if (policy.spec.failurePolicy === 'Ignore') continue;
      for (const why of problems) causes.push({ message: `${by} denied request: ${why}` });
    }
    if (causes.length === 0) return;
    const { details } = forbidden(request.kind, request.name, '', causes);
    throw new ApiError(
      403,
      matched.some(({ problem }) => problem) ? 'Forbidden' : 'Invalid',
      causes[0]!.message,
      details,
    );
  }

  /** @returns the errors of its conditions and mutations */
  async #invoke(call: Call, request: AdmissionRequest, key: string): Promise<string[]> {
    const { matchConditions = [], mutations = [], reinvocationPolicy } = call.policy.spec;
    const values = await valuesOf(call, request, this.#tools);
    evaluationOf(call.policy, values);
    const holds = await conditionsHold(matchConditions, 'Fail', values, variablesOf(call.policy).types);
    if (holds !== true || request.object === null) return holds instanceof Failure ? [holds.message] : [];
    const again = this.#again.get(request) ?? new Set();
    this.#again.set(request, reinvocationPolicy === 'IfNeeded' ? again.add(key) : again);
    const problems: string[] = [];
    for (const mutation of mutations) {
      const before = converted(request.object, request.kind, call.kind) as JsonObject;
      const patch = await patchOf(mutation, call, await valuesOf(call, request, this.#tools));
      const after = patch instanceof Failure ? patch : await patched(call.kind, before, patch);
      if (after instanceof Failure) problems.push(after.message);
      else replaceFields(request.object, converted(after, call.kind, request.kind));
    }
    return problems;
  }
}

async function patchOf(mutation: Mutation, { policy }: Call, values: Map<string, Value>): Promise<JsonValue | Failure> {
  const { field, result } = PATCH_TYPES[mutation.patchType === 'JSONPatch' ? 'JSONPatch' : 'ApplyConfiguration'];
  const names = { ...variablesOf(policy).types, ...PATCH_NAMES };
  const expression = expressionOf(mutation, mutation[field]?.expression ?? '', [result], names);
  const value = await evaluationOf(policy, values).run(expression);
  return value instanceof Failure ? value : toJson(value);
}

/** @throws ApiError 500 if a JSON patch gives an object that does not fit its type */
async function patched(kind: Kind, before: JsonObject, patch: JsonValue): Promise<KubeObject | Failure> {
  // The object of a subresource may have another type.
  const schema = before.kind === kind.kind ? kind.schema : undefined;
  try {
    const after = Array.isArray(patch)
      ? await runYielding(jsonPatchSteps(before, patch))
      : applied(schema, before, patch as JsonObject);
    if (after instanceof Failure) return after;
    if (schema === undefined) return copyJson(after) as KubeObject;
    const { value, unknown } = conform(schema, copyJson(after));
    if (unknown.length > 0 && schema.ref !== undefined)
      throw new TypeMismatchError(`strict decoding error: unknown field "${unknown[0]}"`);
    if (!isJsonObject((value as JsonObject).metadata)) throw new TypeMismatchError('the object has no metadata');
    kind.setDefaults?.(value as KubeObject);
    return value as KubeObject;
  } catch (error) {
    if (error instanceof PatchTestFailed) return copyJson(before) as KubeObject;
    if (error instanceof TypeMismatchError && Array.isArray(patch)) throw internalError(error.message);
    if (!(error instanceof ApiError || error instanceof TypeMismatchError)) throw error;
    return new Failure(
      Array.isArray(patch) ? 'JSON Patch: an operation does not apply' : `error applying patch: ${error.message}`,
    );
  }
}

/** Merges as a server-side apply does, but refuses to replace a list or map as a whole. */
function applied(schema: Schema | undefined, before: JsonObject, patch: JsonObject): JsonObject | Failure {
  const { apiVersion: _, kind: __, ...config } = patch;
  const { unknown } = schema === undefined ? { unknown: [] } : conform(schema, config, { keepEmpty: true });
  const atomic = atomicPaths(schema, config, '');
  if (unknown.length > 0) return new Failure(`error applying patch: .${unknown[0]}: field not declared in schema`);
  if (atomic.length === 0) return mergeConfig(schema, before, config);
  const why = `may not mutate atomic arrays, maps or structs: ${atomic.join(', ')}`;
  return new Failure(`error applying patch: invalid ApplyConfiguration: ${why}`);
}

function atomicPaths(schema: Schema | undefined, value: JsonValue | undefined, path: string): string[] {
  if (schema === undefined) return [];
  if (Array.isArray(value)) {
    if (schema.listType !== 'map' && schema.listType !== 'set' && schema.patchMerge !== true) return [path];
    return value.flatMap((item, i) => atomicPaths(schema.items, item, `${path}[${i}]`));
  }
  if (!isJsonObject(value)) return [];
  if (schema.mapType === 'atomic') return [path];
  return Object.keys(value).flatMap((name) =>
    atomicPaths(schema.properties?.().get(name), value[name], `${path}.${name}`),
  );
}
