/** Asks an API server what it makes of rules and schemas. */
import type { JSONSchemaProps, ValidationRule } from '../../../../src/kube/api/api-types.js';
import { CompileError, declaredType } from '../../../../src/kube/api/cel/index.js';
import { jsonKey } from '../../../../src/kube/api/json-value.js';
import type { Loose } from '../../../../src/kube/api/object.js';
import { compileRule } from '../../../../src/kube/apiserver/crd/custom-rules.js';
import { schemaFrom } from '../../../../src/kube/apiserver/crd/custom-schema.js';

export interface Api {
  call(method: string, path: string, body?: unknown): Promise<{ code: number; body: Loose }>;
}
interface Cause {
  readonly field: string;
  readonly reason: string;
  readonly message: string;
}

const DEFINITIONS = '/apis/apiextensions.k8s.io/v1/customresourcedefinitions';
let count = 0;

const causesOf = ({ code, body }: Awaited<ReturnType<Api['call']>>): Cause[] =>
  code < 300 ? [] : (body.details?.causes ?? [{ field: '', reason: `${code}`, message: body.message }]);

/** Defines a kind, and returns the causes of a refusal or a function that tries an object of it. */
async function define(api: Api, schema: JSONSchemaProps, dryRun: boolean) {
  const group = `g${count++}.example.com`;
  const versions = [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: schema } }];
  const spec = { group, scope: 'Cluster', names: { plural: 'things', kind: 'Thing' }, versions };
  const head = { apiVersion: 'apiextensions.k8s.io/v1', kind: 'CustomResourceDefinition' };
  const definition = { ...head, metadata: { name: `things.${group}` }, spec };
  const causes = causesOf(await api.call('POST', `${DEFINITIONS}${dryRun ? '?dryRun=All' : ''}`, definition));
  const create = async (fields: object) => {
    const object = { apiVersion: `${group}/v1`, kind: 'Thing', metadata: { name: 'a' }, ...fields };
    for (let tries = 0; ; tries++) {
      const answer = await api.call('POST', `/apis/${group}/v1/things?dryRun=All`, object);
      if (answer.code !== 404 || tries === 1000) return answer;
      await new Promise((resolve) => setTimeout(resolve, 20));
    }
  };
  return { causes, create };
}

const withFields = (schemas: readonly JSONSchemaProps[]): JSONSchemaProps => ({
  type: 'object',
  properties: Object.fromEntries(schemas.map((schema, i) => [`p${i}`, schema])),
});
const about = (causes: readonly Cause[], i: number) =>
  causes.filter(({ field }) => new RegExp(`\\bp${i}\\b`).test(field));

/** Estimates as refusals tell them: each rule is put into a list so long that it is a little too costly. */
export async function estimatesOf(api: Api, rules: readonly (readonly [JSONSchemaProps, ValidationRule])[]) {
  const lists = rules.map(([schema, rule]): JSONSchemaProps => {
    const type = declaredType(schemaFrom(schema), 'self', schema['x-kubernetes-embedded-resource'])!;
    const program = compileRule(rule, 'rule', type, { bounds: type });
    const maxItems = Math.ceil(1.2e7 / Math.max(1, program instanceof CompileError ? 1 : program.estimate));
    return { type: 'array', maxItems, items: { ...schema, 'x-kubernetes-validations': [rule] } };
  });
  const { causes } = await define(api, withFields(lists), true);
  return lists.map((_, i) => {
    const own = about(causes, i).filter(({ message }) => !/contributed to|oldSelf cannot/.test(message));
    return own.map(({ reason, message }) => /factor of [^(]*/.exec(message)?.[0] ?? reason).join();
  });
}

/** Results of expressions as texts: `refused`, `fails: ...`, or the value. */
export async function resultsOf(api: Api, schema: JSONSchemaProps, self: unknown, expressions: readonly string[]) {
  const ruled = (expression: string): JSONSchemaProps => {
    const messageExpression = `[dyn(\n${expression}\n)].map(v, '%s %s'.format([type(v), [v]]))[0]`;
    const rule = { rule: `[dyn(\n${expression}\n)].size() == 0`, message: 'no text', messageExpression };
    return { ...schema, 'x-kubernetes-validations': [rule] };
  };
  const all = expressions.map(ruled);
  const { causes: refusals } = await define(api, withFields(all), true);
  const isRefused = (i: number) => about(refusals, i).some(({ message }) => !message.includes('contributed to'));
  const { causes, create } = await define(api, withFields(all.map((one, i) => (isRefused(i) ? schema : one))), false);
  if (causes.length > 0) throw new Error(JSON.stringify(causes));
  const said = causesOf(await create(Object.fromEntries(all.map((_, i) => [`p${i}`, self]))));
  return all.map((_, i) => {
    const text = about(said, i)[0]?.message.replace(/^Invalid value: ("object": )?/, '') ?? JSON.stringify(said[0]);
    return isRefused(i) ? 'refused' : /rule: no text$/.test(text) ? `fails: ${text}` : text;
  });
}

/**
 * Answers the lines of a table: a schema of `spec` or, after `root`, of the whole object; and indented below it values.
 * An answer is `ok`, the changed value, or the fields and reasons of the causes.
 */
export async function schemaAnswers(api: Api, questions: readonly string[], parse: (text: string) => Loose) {
  const answers: string[] = [];
  const shown = (causes: readonly Cause[]): string => {
    const short = ({ field, reason }: Cause) =>
      `${field.replace(/^spec\.validation\.openAPIV3Schema(\.properties\[spec\])?/, '')} ${reason.replace('FieldValue', '')}`;
    return [...new Set(causes.map((cause) => short(cause).trim()))].sort().join(', ');
  };
  let create: Awaited<ReturnType<typeof define>>['create'] | undefined;
  for (const [i, question] of questions.entries()) {
    const value = parse(question.replace(/^root/, ''));
    if (question.startsWith(' ')) {
      const answer = await create!({ spec: value });
      const kept = jsonKey(answer.body.spec);
      answers.push(shown(causesOf(answer)) || (kept === jsonKey(value) ? 'ok' : kept));
      continue;
    }
    const schema = question.startsWith('root') ? value : { type: 'object', properties: { spec: value } };
    const defined = await define(api, schema, !questions[i + 1]?.startsWith(' '));
    create = defined.create;
    answers.push(shown(defined.causes) || 'ok');
  }
  return answers;
}
