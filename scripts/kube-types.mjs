/**
 * Writes what kube knows of the built-in types:
 *
 *   node scripts/kube-types.mjs types.md    src/kube/machinery/types/tables.ts, from a document with a table a group
 *   node scripts/kube-types.mjs             src/kube/machinery/api-types.ts, from the tables of the last build
 *
 * A table in the document is headed by a line such as **core.v1** (`k8s.io.api.core.v1`). Tables that are written by
 * hand are in `more.ts`.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath, pathToFileURL } from 'node:url';

const root = fileURLToPath(new URL('..', import.meta.url));
const machinery = join(root, 'src', 'kube', 'machinery');

const TABLES_HEAD =
  '/** Wire types by group and version, one message a line (grammar: `line.ts`). Made by scripts/kube-types.mjs: facts, not code. */';

function writeTables(document) {
  const text = readFileSync(document, 'utf8');
  const tables = [...text.matchAll(/^\*\*([\w.]+)\*\* \(`[\w.]+`\)\n\n```\n([^`]*)```/gm)].map(
    ([, name, table]) => `  '${name}': \`\n${table}\`,\n`,
  );
  const lines = [TABLES_HEAD, 'export const TABLES: Readonly<Record<string, string>> = {', `${tables.join('')}};`, ''];
  writeFileSync(join(machinery, 'types', 'tables.ts'), lines.join('\n'));
}

const HEAD = `// biome-ignore-all format: one type a line, as in the tables
/** TypeScript types of the API, as the server answers. Made by scripts/kube-types.mjs from the tables in \`types/\`. */
import type { Loose, ObjectMeta } from './object.js';

`;

/** Schema types of members that are no struct. Embedded objects may be of any kind. */
const PLAIN = { integer: 'number', 'int-or-string': 'number | string', any: 'Loose' };

/**
 * Names of the interfaces by reference. Where several groups have a name, the first has it alone: objects before their
 * parts, then the newest version. The others begin with their group: `EventsEvent`, `AutoscalingV1MetricSpec`.
 */
function interfaceNames({ allRefs, isTopLevel }) {
  const rank = (ref) => (isTopLevel(ref) ? 0 : 2) + (ref.startsWith('autoscaling.v1/') ? 1 : 0);
  const names = new Map([['meta.v1/ObjectMeta', 'ObjectMeta']]);
  const taken = new Set(names.values());
  for (const ref of [...allRefs()].sort((a, b) => rank(a) - rank(b))) {
    if (names.has(ref)) continue;
    const [group, name] = ref.replace('autoscaling.v1', 'autoscalingV1').split(/(?:\.v\w+)?\//);
    const free = taken.has(name) ? `${group[0].toUpperCase()}${group.slice(1)}${name}` : name;
    names.set(ref, free);
    taken.add(free);
  }
  return names;
}

/** Returns the text of api-types.ts: an interface for each object and for all that is within objects. */
export function apiTypes(tables) {
  const names = interfaceNames(tables);
  const lines = new Map();

  const nameOf = (schema) => {
    if (!lines.has(schema.ref) && schema.ref !== 'meta.v1/ObjectMeta') addInterface(schema);
    return names.get(schema.ref);
  };
  const typeOf = (schema, member) => {
    // JSONSchemaPropsOrArray and JSONSchemaPropsOrBool.
    if (schema.type === 'any' && schema.ref)
      return `${nameOf(schema)} | ${member === 'items' ? `${nameOf(schema)}[]` : 'boolean'}`;
    if (schema.ref) return nameOf(schema);
    if (schema.items) return `${typeOf(schema.items).replace(/^.* \| .*$/, '($&)')}[]`;
    if (schema.additionalProperties) return `Record<string, ${typeOf(schema.additionalProperties)}>`;
    return PLAIN[schema.type] ?? schema.type;
  };
  /** Whether the server always shows a member, as `complete` does: required ones, structs and quantities. */
  const isShown = (schema, name, { type, properties, format, presence }) =>
    schema.required?.includes(name) || (!presence && (format === 'quantity' || (type === 'object' && properties)));

  function addInterface(schema) {
    lines.set(schema.ref, '');
    const isObject = tables.isTopLevel(schema.ref);
    const members = [...schema.properties()].map(([name, member]) => {
      const isThere = isShown(schema, name, member) || (isObject && (name === 'kind' || name === 'apiVersion'));
      return `${/^\w+$/.test(name) ? name : `'${name}'`}${isThere ? '' : '?'}: ${typeOf(member, name)}`;
    });
    const isEmpty = members.length === 0;
    const head = isEmpty ? `type ${names.get(schema.ref)} =` : `interface ${names.get(schema.ref)}`;
    lines.set(schema.ref, `export ${head} ${isEmpty ? 'Record<string, never>' : `{ ${members.join('; ')} }`}\n`);
  }

  for (const ref of tables.allRefs()) if (tables.isTopLevel(ref)) nameOf(tables.schemaOf(ref));
  return HEAD + [...lines.values()].sort().join('');
}

if (process.argv[1] === fileURLToPath(import.meta.url)) {
  const [document] = process.argv.slice(2);
  if (document !== undefined) writeTables(document);
  else {
    const built = join(root, 'dist', 'kube', 'machinery', 'types');
    const load = (name) => import(pathToFileURL(join(built, name)).href);
    const tables = { ...(await load('groups.js')), ...(await load('index.js')) };
    writeFileSync(join(machinery, 'api-types.ts'), apiTypes(tables));
  }
}
