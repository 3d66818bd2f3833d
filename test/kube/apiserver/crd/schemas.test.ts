import { expect, test } from 'vitest';
import { parse } from 'yaml';
import { ApiError } from '../../../../src/kube/api/api-error.js';
import { invalidObject } from '../../../../src/kube/api/field-error.js';
import type { Loose } from '../../../../src/kube/api/object.js';
import { conform, TypeMismatchError } from '../../../../src/kube/api/schema/conform.js';
import { customKinds, definitionKind } from '../../../../src/kube/apiserver/crd/index.js';
import type { Kind } from '../../../../src/kube/apiserver/kinds/kind.js';
import { tableOf } from '../../api/cel/sample.js';
import { schemaAnswers } from '../../support/cel/answers.js';

/** Takes an object through the steps of a creation that belong to its kind. */
async function created(kind: Kind, sent: Loose): Promise<{ code: number; body: Loose }> {
  try {
    const object: Loose = conform(kind.schema, sent).value;
    kind.setDefaults?.(object);
    kind.prepareForCreate?.(object);
    const errors = kind.validate!(object);
    errors.push(...(await kind.checkRules!(object, null, errors, () => undefined)));
    if (errors.length > 0) throw invalidObject('', '', '', errors);
    return { code: 201, body: object };
  } catch (error) {
    if (error instanceof TypeMismatchError) return { code: 400, body: {} };
    if (error instanceof ApiError) return { code: 422, body: { details: error.details } };
    throw error;
  }
}

// `npm run suite -- cel --write` gets the answers from a real kube-apiserver.
test('schemas and their objects get the answers of kube-apiserver 1.37', async () => {
  const { text, questions } = tableOf(new URL('schemas.txt', import.meta.url));
  let latest: Loose;
  const call = async (_method: string, _path: string, sent: Loose) => {
    if (sent.kind === 'Thing') return created(customKinds(latest)[0]!, sent);
    const answer = await created(definitionKind, JSON.parse(JSON.stringify(sent)));
    latest = answer.body;
    return answer;
  };
  const answers = await schemaAnswers({ call }, questions, parse);
  expect(questions.map((line, i) => `${line} => ${answers[i]}`).join('\n')).toBe(text);
});
