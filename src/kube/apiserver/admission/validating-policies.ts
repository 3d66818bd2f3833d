/** Checks writes with the ValidatingAdmissionPolicies that bindings put in force. */

import { ApiError, forbidden } from '../../api/api-error.js';
import type {
  AuditAnnotation,
  ValidatingAdmissionPolicy,
  ValidatingAdmissionPolicyBinding,
  Validation,
} from '../../api/api-types.js';
import type { PolicyVariables, Value } from '../../api/cel/index.js';
import { BOOL, Failure, NULL, STRING } from '../../api/cel/index.js';
import type { Kinds } from '../kinds/kind.js';
import type { AdmissionPlugin, AdmissionRequest } from '../rest/admission.js';
import type { Evaluation, ExpressionTools } from './expressions.js';
import { conditionsHold, expressionOf } from './expressions.js';
import { evaluationOf, invocationsOf, valuesOf, variablesOf } from './policies.js';
import { noteTypes } from './policy-types.js';
import { REGISTRATION_GROUP } from './webhook.js';

const MESSAGE_BYTES_MAX = 5 * 1024;
const CODES: Readonly<Record<string, number>> = {
  Forbidden: 403,
  Invalid: 422,
  RequestEntityTooLarge: 413,
  Unauthorized: 401,
};

interface Denial {
  readonly message: string;
  readonly reason?: string | undefined;
  /** Denies whatever the actions of the binding are: the policy or binding itself is wrong. */
  readonly always?: boolean;
}

export class ValidatingPolicies implements AdmissionPlugin {
  readonly name = 'ValidatingAdmissionPolicy';
  readonly #tools: ExpressionTools;
  readonly #kinds: Kinds;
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
    const calls = invocationsOf<ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding>(
      'validating',
      request,
      this.#tools,
      this.#kinds,
    );
    let first: ApiError | undefined;
    for await (const call of calls) {
      const { policy, binding, problem } = call;
      if (problem !== undefined && policy.spec.failurePolicy === 'Ignore') continue;
      const denials: Denial[] =
        problem === undefined
          ? await this.#judge(policy, await valuesOf(call, request, this.#tools))
          : [{ message: problem, always: true }];
      for (const { message, reason = 'Invalid', always } of denials) {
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

  async #judge(policy: ValidatingAdmissionPolicy, values: Map<string, Value>): Promise<Denial[]> {
    const { failurePolicy, matchConditions = [], validations = [], auditAnnotations = [] } = policy.spec;
    const { types } = variablesOf(policy);
    const holds = await conditionsHold(matchConditions, failurePolicy, values, types);
    if (holds instanceof Failure) return [{ message: holds.message }];
    if (!holds) return [];
    const evaluation = evaluationOf(policy, values);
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
