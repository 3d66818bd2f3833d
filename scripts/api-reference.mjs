/** Makes the text of docs/reference/api.md from the declarations in dist/: a line for each export, and for each of its members. */
import { readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { parseAst } from 'rolldown/parseAst';
import { root } from './ensure.mjs';

/** This file's types have hundreds of fields, which Kubernetes' own reference describes. */
const KUBERNETES_TYPES = /api-types\.d\.ts$/;

export function apiReference() {
  const { name, exports } = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const sections = Object.entries(exports).flatMap(([path, { types }]) => {
    if (types === undefined) return [];
    const all = [...exportsOf(join(root, types.default))].sort(([a], [b]) => a.localeCompare(b, 'en'));
    const lines = all.flatMap(([exported, declarations]) => declarations.flatMap((one) => describe(exported, one)));
    return [`## ${name}${path.slice(1)}\n\n${lines.join('\n')}\n`];
  });
  const head =
    '# API\n\nEvery export of the package, except those that are marked as internal. `npm run generate` makes this page from the types.\n';
  return [head, ...sections].join('\n');
}

const modules = new Map();

function moduleAt(path) {
  if (!modules.has(path)) {
    const text = readFileSync(path, 'utf8');
    modules.set(path, { path, text, body: parseAst(text, { lang: 'dts' }).body });
  }
  return modules.get(path);
}

const sourceOf = (path, statement) => join(dirname(path), statement.source.value.replace(/\.js$/, '.d.ts'));
const namesOf = (node) => (node.declarations ?? [node]).map((one) => one.id?.name);

/** @returns the declarations of each exported name: a type and a value may share one, and a function may have overloads */
function exportsOf(path) {
  const found = new Map();
  const module = moduleAt(path);
  for (const statement of module.body) {
    if (statement.type === 'ExportAllDeclaration') {
      for (const entry of exportsOf(sourceOf(path, statement))) found.set(...entry);
    } else if (statement.type === 'ExportNamedDeclaration') {
      if (statement.declaration) for (const name of namesOf(statement.declaration)) found.set(name, lookUp(path, name));
      for (const { local, exported } of statement.specifiers) {
        const from = statement.source && exportsOf(sourceOf(path, statement));
        found.set(exported.name, from ? from.get(local.name) : lookUp(path, local.name));
      }
    }
  }
  return found;
}

/** Finds a name that a module declares or imports from the project. */
function lookUp(path, name) {
  const module = moduleAt(path);
  return module.body.flatMap((statement) => {
    if (statement.type !== 'ImportDeclaration') {
      const node = statement.declaration ?? statement;
      return namesOf(node).includes(name) ? [{ module, statement, node }] : [];
    }
    const imported = statement.specifiers.find(({ local }) => local.name === name)?.imported;
    const isOurs = imported !== undefined && statement.source.value.startsWith('.');
    return isOurs ? exportsOf(sourceOf(path, statement)).get(imported.name) : [];
  });
}

function describe(name, { module, statement, node }) {
  const members = KUBERNETES_TYPES.test(module.path) ? [] : membersOf(module, node);
  const end = node.body?.body ? node.body.start : node.end;
  const signature = module.text
    .slice(node.start, end)
    .replace(/^declare /, '')
    .replace(namesOf(node)[0], name);
  return [line('', signature, commentBefore(module, statement)), ...members];
}

/** Members of a class or interface, with those of its base class, which may not be exported itself. */
function membersOf(module, node) {
  const own = (node.body?.body ?? []).flatMap((member) => {
    const comment = commentBefore(module, member);
    const isHidden = member.key?.type === 'PrivateIdentifier' || member.accessibility || comment.includes('@internal');
    return isHidden ? [] : [line('  ', module.text.slice(member.start, member.end), comment)];
  });
  const bases = node.superClass?.name === undefined ? [] : lookUp(module.path, node.superClass.name);
  const inherited = bases.flatMap((base) => membersOf(base.module, base.node));
  return [...own, ...inherited.filter((text) => !text.startsWith('  - `constructor'))];
}

function commentBefore({ text }, node) {
  const before = text.slice(0, node.start).trimEnd();
  return before.endsWith('*/') ? before.slice(before.lastIndexOf('/**') + 3, -2).replace(/^\s*\* ?/gm, '') : '';
}

const SIGNATURE_MAX = 200;

function line(indent, code, comment) {
  const flat = code
    .replace(/\/\*\*.*?\*\/|readonly (?=\w+\??:)/gs, '')
    .replace(/\s+/g, ' ')
    .replace(/;? ?$/, '')
    .replaceAll('; }', ' }');
  const signature = flat.length > SIGNATURE_MAX ? `${flat.slice(0, flat.lastIndexOf(' ', SIGNATURE_MAX))} ...` : flat;
  const summary = comment
    .split(/\n\n|@\w/)[0]
    .replace(/\s+/g, ' ')
    .trim();
  return `${indent}- \`${signature.replaceAll('`', "'")}\`${summary === '' ? '' : `: ${summary}`}`;
}
