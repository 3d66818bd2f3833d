import { expect, test } from 'vitest';
import {
  CompileError,
  compile,
  declaredType,
  evaluate,
  Failure,
  fromJson,
} from '../../../../src/kube/api/cel/index.js';
import { schemaFrom } from '../../../../src/kube/apiserver/crd/custom-schema.js';
import { SCHEMA, SELF, tableOf } from './sample.js';
import { shown } from './shown.js';

const type = declaredType(schemaFrom(SCHEMA), 'selfType')!;
const self = fromJson(SELF, type);
const variables = new Map([['self', type]]);

/** Result as expressions.txt has it: errors of the text begin with their line and column. */
async function resultOf(expression: string): Promise<string> {
  try {
    const { value } = await evaluate(compile(expression, variables), () => self);
    return value instanceof Failure ? `error ${value.message}` : shown(value);
  } catch (error) {
    if (!(error instanceof CompileError)) throw error;
    return `error ${error.message.split('\n')[0]!.replace('compilation failed: ERROR: <input>:', '')}`;
  }
}

async function expectTable(name: string, answer: (expression: string) => unknown): Promise<void> {
  const { text, questions } = tableOf(new URL(name, import.meta.url));
  const seen = questions.map(async (question) => `${question} => ${await answer(question.trimEnd())}`);
  expect((await Promise.all(seen)).join('\n')).toBe(text);
}

// `npm run suite -- cel` holds both tables against a real kube-apiserver.
test('CEL expressions have the same results as in kube-apiserver 1.37', () => expectTable('expressions.txt', resultOf));

test('CEL expressions have the same estimated costs as in kube-apiserver 1.37', () =>
  expectTable('costs.txt', (expression) => Math.min(1e12, compile(expression, variables, { bounds: type }).estimate)));
