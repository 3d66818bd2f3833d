/** Reads type declarations from the Go files of Kubernetes' API packages. Comments are dropped, except `+marker` lines. */
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * @typedef {object} GoField
 * @property {string} type as written: `[]*metav1.Time`
 * @property {Map<string, string>} tags of the struct field: json, protobuf, patchStrategy, patchMergeKey
 * @property {[string, string][]} markers `// +listType=map` is `['listType', 'map']`
 *
 * @typedef {object} GoType
 * @property {GoField[]} [fields] of a struct
 * @property {string} [underlying] of any other type: `string`, `map[ResourceName]resource.Quantity`
 * @property {[string, string][]} markers
 * @property {Map<string, string>} imports import paths by the names that the type's file gives them
 */

/** @returns {Map<string, GoType>} the exported types of the package in a folder. Relies on gofmt's layout. */
export function readGoPackage(folder) {
  const types = new Map();
  for (const name of readdirSync(folder).sort()) {
    if (!name.endsWith('.go') || /_test\.go$|generated/.test(name)) continue;
    for (const [typeName, type] of parseGoFile(readFileSync(join(folder, name), 'utf8'))) types.set(typeName, type);
  }
  return types;
}

/** @returns {Map<string, GoType>} */
export function parseGoFile(text) {
  const imports = new Map();
  for (const [, name, path] of text.matchAll(/^(?:\t|import )(?:(\w+) )?"([\w./-]+)"$/gm)) {
    imports.set(name ?? path.split('/').at(-1), path);
  }
  const types = new Map();
  let markers = [];
  let fields;
  for (const line of text.replaceAll(/^\s*\/\*[\s\S]*?\*\//gm, '').split('\n')) {
    const marker = /^\s*\/\/ ?\+([\w:-]+)(?:=(.*))?$/.exec(line);
    if (marker) markers.push([marker[1], marker[2]?.trim() ?? '']);
    if (/^\s*(\/\/|$)/.test(line)) continue;
    const type = /^type ([A-Z]\w*) (?:= )?(\S+)( \{$)?/.exec(line);
    const field = /^\t(?:\w+ +)?(\S+) +`(.*?)`/.exec(line);
    if (type?.[2].startsWith('struct')) {
      const struct = { fields: [], markers, imports };
      types.set(type[1], struct);
      fields = type[3] ? struct.fields : undefined;
    } else if (type) types.set(type[1], { underlying: type[2], markers, imports });
    else if (line === '}') fields = undefined;
    else if (field && fields) {
      const tags = new Map([...field[2].matchAll(/(\w+):"(.*?)"/g)].map(([, key, value]) => [key, value]));
      fields.push({ type: field[1], tags, markers });
    }
    markers = [];
  }
  return types;
}
