/** Evaluates the expressions of webhooks and policies about a write. */

import type { MatchCondition } from '../../api/api-types.js';
import type { CelType, Program, Value } from '../../api/cel/index.js';
import {
  AuthorizerValue,
  BOOL,
  CompileError,
  CostExceeded,
  compileForWrite,
  evaluate,
  Failure,
  fromJson,
  Pause,
  WRITE_VARIABLES,
} from '../../api/cel/index.js';
import type { JsonObject, JsonValue, KubeObject } from '../../api/object.js';
import { parseApiVersion } from '../../api/object.js';
import type { Attributes } from '../../api/request.js';
import { userInfoJson } from '../authn/reviews.js';
import type { Kind, ObjectReader } from '../kinds/kind.js';
import type { AdmissionRequest } from '../rest/admission.js';
import { converted } from './equivalent.js';

export interface Authorizes {
  authorize(attributes: Attributes): Promise<{ readonly allowed: boolean; readonly reason: string }>;
}

export interface ExpressionTools {
  /** Reads from memory, and from the store if a named object is not there. */
  readonly objects: ObjectReader;
  readonly authorizer: Authorizes;
}

/** Most that all match conditions of a webhook or policy may cost for one request. */
const CONDITIONS_COST_MAX = 2_500_000;

export interface Expression {
  readonly text: string;
  /** Failure if the text cannot be read, as only one that another server stored. */
  readonly program: Program | Failure;
}

/** Expressions by the objects that hold them, which are shared and never changed, and by text. */
const known = new WeakMap<object, Map<string, Expression>>();

export function expressionOf(holder: object, text: string, types: readonly CelType[], more = {}): Expression {
  const all = known.get(holder) ?? new Map<string, Expression>();
  known.set(holder, all);
  let found = all.get(text);
  if (found === undefined) all.set(text, (found = { text, program: compiled(text, types, more) }));
  return found;
}

function compiled(text: string, types: readonly CelType[], more: Readonly<Record<string, CelType>>): Program | Failure {
  try {
    return compileForWrite(text, types, more, { isStored: true });
  } catch (error) {
    if (error instanceof CompileError) return new Failure(`compilation error: ${error.message}`);
    throw error;
  }
}

/** Values of the variables, and what is left of the costs. */
export class Evaluation {
  readonly #values: ReadonlyMap<string, Value>;
  #left: number;

  constructor(values: ReadonlyMap<string, Value>, costMax: number) {
    this.#values = values;
    this.#left = costMax;
  }

  spend(cost: number): void {
    this.#left -= cost;
  }

  /** @returns a Failure with the whole text of the error */
  async run({ text, program }: Expression): Promise<Value> {
    if (program instanceof Failure) return program;
    const failed = (why: string) => new Failure(`expression '${text}' resulted in error: ${why}`);
    try {
      const { value, cost } = await evaluate(program, (name) => this.#values.get(name));
      this.spend(cost);
      if (this.#left >= 0) return value instanceof Failure ? failed(value.message) : value;
      return new Failure(
        'validation failed due to running out of cost budget, no further validation rules will be run',
      );
    } catch (error) {
      if (error instanceof CostExceeded) return failed(error.message);
      throw error;
    }
  }
}

/** Values for a request. @param kind version in which expressions see the object */
export async function valuesFor(
  request: AdmissionRequest,
  kind: Kind,
  { objects, authorizer }: ExpressionTools,
): Promise<Map<string, Value>> {
  const { namespace, name, subresource, user, object, oldObject } = request;
  const holder = kind.namespaced && namespace !== '' ? await objects.get('', 'namespaces', '', namespace) : null;
  const shown = (what: KubeObject | null) => fromJson(what && (converted(what, request.kind, kind) as JsonObject));
  const { group, version, plural: resource } = kind;
  const about = { group, version, resource, subresource, namespace, name };
  return new Map<string, Value>([
    ['object', shown(object)],
    ['oldObject', shown(oldObject)],
    ['request', fromJson(requestJson(request, kind) as JsonValue, WRITE_VARIABLES.request)],
    ['namespaceObject', fromJson(holder as JsonObject | null, WRITE_VARIABLES.namespaceObject)],
    ['authorizer', new AuthorizerValue(user, cachedAuthorize(authorizer), about)],
  ]);
}

/** Asks the authorizer, once for each question. Evaluations wait for the answer. */
function cachedAuthorize(authorizer: Authorizes): AuthorizerValue['ask'] {
  const answers = new Map<string, Awaited<ReturnType<Authorizes['authorize']>>>();
  return (attributes) => {
    const question = JSON.stringify(attributes);
    const answer = answers.get(question);
    if (answer !== undefined) return answer;
    throw new Pause(async () => void answers.set(question, await authorizer.authorize(attributes)));
  };
}

/** Fields of an AdmissionReview's request, without the objects. @param seen version of the kind that is shown */
export function requestJson(request: AdmissionRequest, seen: Kind): Record<string, unknown> {
  const { kind, subresource, namespace, name, operation, dryRun, options } = request;
  const { apiVersion, kind: sent = kind.kind } = request.object ?? request.oldObject ?? {};
  // A subresource may have objects of a type of its own: Scale, Binding, Eviction.
  const gvk = (of: Kind) =>
    sent === kind.kind
      ? { group: of.group, version: of.version, kind: of.kind }
      : { ...parseApiVersion(apiVersion ?? ''), kind: sent };
  const gvr = (of: Kind) => ({ group: of.group, version: of.version, resource: of.plural });
  const sub = (field: string) => (subresource === '' ? {} : { [field]: subresource });
  return {
    kind: gvk(seen),
    resource: gvr(seen),
    ...sub('subResource'),
    requestKind: gvk(kind),
    requestResource: gvr(kind),
    ...sub('requestSubResource'),
    ...(name === '' ? {} : { name }),
    ...(namespace === '' ? {} : { namespace }),
    operation,
    userInfo: userInfoJson(request.user),
    dryRun,
    options: Object.keys(options).length === 0 ? null : options,
  };
}

/**
 * Whether all conditions hold. One that does not hold decides, even if others fail.
 * @returns a Failure if some failed and `failurePolicy` is not Ignore
 */
export async function conditionsHold(
  conditions: readonly MatchCondition[],
  failurePolicy: string | undefined,
  values: ReadonlyMap<string, Value>,
  more = {},
): Promise<boolean | Failure> {
  const evaluation = new Evaluation(values, CONDITIONS_COST_MAX);
  const errors: string[] = [];
  for (const condition of conditions) {
    const value = await evaluation.run(expressionOf(condition, condition.expression, [BOOL], more));
    if (value === false) return false;
    if (value instanceof Failure) errors.push(value.message);
  }
  if (errors.length === 0) return true;
  return failurePolicy !== 'Ignore' && new Failure(errors.length === 1 ? errors[0]! : `[${errors.join(', ')}]`);
}
