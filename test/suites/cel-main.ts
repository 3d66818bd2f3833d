/** `npm run suite -- cel`: rules and schemas of definitions go to `keel kube` and to a real kube-apiserver. */
import { readFileSync, writeFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { parse, parseAllDocuments } from 'yaml';
import type { JSONSchemaProps, ValidationRule } from '../../src/kube/api/api-types.js';
import { SCHEMA, SELF, tableOf } from '../kube/api/cel/sample.js';
import { estimatesOf, resultsOf, schemaAnswers } from '../kube/support/cel/answers.js';
import { runSpecification } from '../kube/support/cel/specification.js';
import { Server } from '../kube/support/differential/servers.js';
import { maybeReportKnown } from './known-failures.js';
import { rerunOnLoopback } from './loopback-only.js';

const USAGE = `usage: npm run suite -- cel [OPTIONS] [FILE...]

Compares the results and the estimated costs of the expressions in test/kube/api/cel/*.txt, and the responses to
test/kube/apiserver/crd/schemas.txt. With files, compares the estimate of every rule in their CustomResourceDefinitions.

  --specification DIR  also run tests/simple/testdata of the Go module cel.dev/expr, and compare its expressions
  --write              write the responses of kube-apiserver into schemas.txt
  --words              compare the texts of failed evaluations too

It needs Linux, and the programs of \`npm run tools -- etcd-3.5 kubernetes\`.
`;
const SCHEMAS = 'test/kube/apiserver/crd/schemas.txt';
const BATCH = 60;

type Rule = readonly [JSONSchemaProps, ValidationRule];

/** Takes the rules out of a schema. */
function rulesIn(schema: JSONSchemaProps | undefined): Rule[] {
  if (typeof schema !== 'object') return [];
  const own = (schema['x-kubernetes-validations'] ?? []).map((rule): Rule => [schema, rule]);
  for (const name of ['x-kubernetes-validations', 'description', 'default'] as const) delete schema[name];
  const inner = [schema.items, schema.additionalProperties, ...Object.values(schema.properties ?? {})];
  return [...own, ...(inner as JSONSchemaProps[]).flatMap(rulesIn)];
}

function rulesOfFiles(files: readonly string[]): Rule[] {
  const objects = files.flatMap((file) => parseAllDocuments(readFileSync(file, 'utf8')).map((one) => one.toJS()));
  const versions = objects.flatMap((object) => object?.spec?.versions ?? []);
  const rules = versions.flatMap((version) => rulesIn(version.schema?.openAPIV3Schema));
  return [...new Map(rules.map((rule) => [rule[1].rule, rule])).values()];
}

async function main(): Promise<number> {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      specification: { type: 'string' },
      write: { type: 'boolean' },
      words: { type: 'boolean' },
      help: { type: 'boolean', short: 'h' },
    },
  });
  if (values.help) {
    process.stdout.write(USAGE);
    return 0;
  }
  const rerunStatus = rerunOnLoopback();
  if (rerunStatus !== undefined) return rerunStatus;
  for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => process.exit(2));
  const servers = await Promise.all([Server.keel(), Server.judge()]);
  let differences = 0;
  /** @returns the answers of kube-apiserver, and those of Keel for the known failures */
  async function compare<T>(
    name: string,
    all: T[],
    size: number,
    ask: (server: Server, some: T[]) => Promise<string[]>,
  ) {
    const [before, answers] = [differences, [] as string[]];
    for (let from = 0; from < all.length; from += size) {
      const some = all.slice(from, from + size);
      const [seen, right] = (await Promise.all(servers.map((server) => ask(server, some)))) as [string[], string[]];
      for (const [i, one] of some.entries()) {
        if (seen[i] === right[i] || (!values.words && [seen, right].every((list) => list[i]!.startsWith('fails'))))
          continue;
        const finding = `${Array.isArray(one) ? one[1].rule : one}\n    is ${seen[i]}\n    not ${right[i]}`;
        if (maybeReportKnown('cel', finding)) right[i] = seen[i]!;
        else {
          differences++;
          console.log(finding);
        }
      }
      answers.push(...right);
    }
    console.log(`${name}: ${all.length} compared, ${differences - before} differ`);
    return answers;
  }

  const results = (schema: JSONSchemaProps, self: object) => (server: Server, some: string[]) =>
    resultsOf(server, schema, self, some);
  if (positionals.length > 0) await compare('rules of the files', rulesOfFiles(positionals), BATCH, estimatesOf);
  else {
    const [expressions = [], costs = []] = ['expressions', 'costs'].map((name) =>
      tableOf(`test/kube/api/cel/${name}.txt`).questions.map((question) => question.trimEnd()),
    );
    const rules = [...costs, ...expressions].map((text): Rule => [SCHEMA, { rule: `[${text}].size() == 0` }]);
    await compare('estimates', rules, BATCH, estimatesOf);
    await compare('results', expressions, BATCH, results(SCHEMA, SELF));
    const { questions } = tableOf(SCHEMAS);
    const answers = await compare('schemas', questions, Infinity, (server, all) => schemaAnswers(server, all, parse));
    if (values.write) writeFileSync(SCHEMAS, questions.map((line, i) => `${line} => ${answers[i]}\n`).join(''));
  }
  if (values.specification !== undefined) {
    const outcomes = await runSpecification(values.specification);
    for (const verdict of ['passed', 'refused', 'differs', 'left out']) {
      const some = outcomes.filter((outcome) => outcome.verdict === verdict);
      console.log(`specification, ${verdict}: ${some.length}`);
      if (verdict === 'differs') for (const { name, expression } of some) console.log(`    ${name}: ${expression}`);
    }
    const closed = outcomes.filter(({ verdict, hasVariables }) => verdict !== 'left out' && !hasVariables);
    await compare(
      'its expressions',
      closed.map(({ expression }) => expression),
      BATCH,
      results({ type: 'object' }, {}),
    );
  }
  return Math.min(1, differences);
}

process.exitCode = await main().catch((err: Error) => {
  console.error(`suite cel: ${err.message}`);
  return 2;
});
// The servers end with this process.
process.stdout.write('', () => process.exit());
