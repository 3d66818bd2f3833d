/** Objects to try, with their variants: the samples of every kind, or manifests from elsewhere. */
import { readdirSync, readFileSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseAllDocuments } from 'yaml';
import type { Loose } from '../../../../src/kube/api/object.js';
import { apiVersionOf } from '../../../../src/kube/api/object.js';
import { builtinKindList } from '../../../../src/kube/apiserver/kinds/index.js';
import type { Draw, Variant } from './variants.js';
import { FOLDER, leastObject, Variants } from './variants.js';

export interface Subject {
  readonly object: Loose;
  readonly variants: Variant[];
}

/** Kinds whose objects change how others are admitted, also for a moment after their deletion. They come last. */
const LATE = [/Class$/, /^LimitRange$/, /^ResourceQuota$/, /^APIService$/, /AdmissionPolicy/, /WebhookConfiguration$/];
const rank = ({ object }: Subject): number => LATE.findIndex((kinds) => kinds.test(object.kind));
const typeOf = (object: Loose): string => `${object.apiVersion} ${object.kind}`;

/** Reads the objects in a file or folder. Documents that are no objects, such as templates, are passed over. */
export function readObjects(path: string): Loose[] {
  if (statSync(path).isDirectory()) {
    const entries = readdirSync(path, { withFileTypes: true });
    const names = entries.filter((each) => each.isDirectory() || (each.isFile() && /\.(ya?ml|json)$/.test(each.name)));
    return names
      .map(({ name }) => join(path, name))
      .sort()
      .flatMap(readObjects);
  }
  return parseAllDocuments(readFileSync(path, 'utf8'), { logLevel: 'silent', merge: true })
    .flatMap((document) => (document.errors.length === 0 ? [document.toJS()] : []))
    .flatMap((object) => (Array.isArray(object?.items) ? object.items : [object]))
    .filter((object) => [object?.apiVersion, object?.kind, object?.metadata?.name].every((t) => typeof t === 'string'));
}

/** @param folders of manifests, whose own fields are varied. Without any: the samples, and all fields of their types. */
export function subjectsOf(folders: readonly string[], kinds: RegExp, draw: Draw): Subject[] {
  const builtin = builtinKindList().filter((kind) => kind.verbs?.includes('create') ?? true);
  const schemas = new Map(builtin.map((kind) => [`${apiVersionOf(kind)} ${kind.kind}`, kind.schema]));
  const isSamples = folders.length === 0;
  const objects = (isSamples ? [join(FOLDER, 'samples')] : folders).flatMap(readObjects);
  for (const [type, schema] of isSamples ? schemas : []) {
    if (objects.some((object) => typeOf(object) === type)) continue;
    const [apiVersion, kind] = type.split(' ');
    objects.push({ apiVersion, kind, ...leastObject(schema), metadata: { name: 'least' } });
  }
  for (const { metadata } of objects)
    for (const field of ['namespace', 'resourceVersion', 'uid']) delete metadata[field];
  const distinct = new Map(objects.map((object) => [JSON.stringify(object), object]));
  const subjects: Subject[] = [...distinct.values()]
    .filter((object) => kinds.test(object.kind))
    .map((object) => ({ object, variants: [] }));
  for (const type of new Set(subjects.map(({ object }) => typeOf(object)))) {
    const variants = new Variants(type.split(' ')[1]!, schemas.get(type), draw);
    for (const absent of isSamples ? [false, true] : [false]) {
      for (const each of subjects)
        if (typeOf(each.object) === type) each.variants.push(...variants.of(each.object, absent));
    }
  }
  return subjects.sort((a, b) => rank(a) - rank(b));
}
