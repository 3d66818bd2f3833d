/** Converts OpenAPI v3 documents to one of version 2, which some clients still read. */
import { isJsonObject } from '../json-value.js';
import type { JsonObject, JsonValue } from '../object.js';

const PRESERVE = 'x-kubernetes-preserve-unknown-fields';
const TYPE = 'x-kubernetes-group-version-kind';
const METHODS = ['get', 'put', 'post', 'delete', 'patch'];

/** Adds the schemas and paths of a v3 document. @param whole document of version 2 */
export function addToV2(whole: { definitions: JsonObject; paths: JsonObject }, document: JsonObject): void {
  const { schemas = {} } = (document.components ?? {}) as { schemas?: JsonObject };
  for (const name in schemas) whole.definitions[name] ??= schemaOf(schemas[name] as JsonObject);
  const paths = document.paths as JsonObject;
  for (const path in paths) whole.paths[path] = pathItemOf(paths[path] as JsonObject);
}

function schemaOf(schema: JsonObject): JsonObject {
  const { $ref, allOf, oneOf, anyOf, not: _, nullable, ...rest } = schema;
  if (typeof $ref === 'string') return { $ref: $ref.replace('#/components/schemas/', '#/definitions/') };
  const [first] = (allOf ?? []) as JsonObject[];
  if (first?.$ref !== undefined) {
    const { default: __, ...marks } = rest;
    return { ...marks, ...schemaOf(first) };
  }
  const { [PRESERVE]: preserves, ...marks } = Object.fromEntries(
    Object.entries(rest).filter(([name]) => /^(x-|desc)/.test(name)),
  );
  // kubectl refuses fields that a schema with properties does not name.
  if (preserves === true)
    return rest[TYPE] === undefined ? { ...marks, [PRESERVE]: true } : { type: 'object', ...marks };
  // Version 2 knows neither alternatives nor null. A number or text is a text there, and a value that may be null any.
  if (nullable === true) return marks;
  if ((oneOf ?? anyOf) !== undefined && rest.type === undefined && rest['x-kubernetes-int-or-string'] !== true) {
    rest.type = 'string';
  }
  const { properties, items, additionalProperties } = rest;
  if (isJsonObject(properties)) rest.properties = mapped(properties, schemaOf);
  if (isJsonObject(items)) rest.items = schemaOf(items);
  if (isJsonObject(additionalProperties)) rest.additionalProperties = schemaOf(additionalProperties);
  return rest;
}

function mapped(object: JsonObject, change: (value: JsonObject) => JsonValue): JsonObject {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, change(value as JsonObject)]));
}

function pathItemOf(item: JsonObject): JsonObject {
  const result: JsonObject = { parameters: parametersOf(item) };
  for (const method of METHODS) {
    if (item[method] !== undefined) result[method] = operationOf(item[method] as JsonObject);
  }
  return result;
}

function parametersOf({ parameters = [] }: JsonObject): JsonObject[] {
  return (parameters as JsonObject[]).map(({ schema, ...rest }) => ({ ...rest, ...(schema as JsonObject) }));
}

function operationOf(operation: JsonObject): JsonObject {
  const { requestBody, responses, ...rest } = operation;
  const { content: sent = {} } = (requestBody ?? {}) as { content?: JsonObject };
  const parameters = parametersOf(operation);
  const [body] = Object.values(sent) as { schema: JsonObject }[];
  if (body !== undefined) parameters.push({ name: 'body', in: 'body', required: true, schema: schemaOf(body.schema) });
  return {
    ...rest,
    consumes: Object.keys(sent),
    produces: ['application/json', 'application/yaml'],
    parameters,
    responses: mapped(responses as JsonObject, ({ description, content }) => {
      const [answer] = Object.values((content ?? {}) as JsonObject) as { schema: JsonObject }[];
      return { description: description!, ...(answer === undefined ? {} : { schema: schemaOf(answer.schema) }) };
    }),
  };
}
