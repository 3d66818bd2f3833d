/**
 * Maps the names of images to programs of this machine, since nothing is pulled. A few names are built in. A file adds
 * others, and is read again after a change:
 *
 *   shop/web:   { entrypoint: [node, server.js], workingDir: /app, files: ./web, env: { PORT: "8080" } }
 *   postgres:16: { entrypoint: [/usr/lib/postgresql/16/bin/postgres], cmd: [-D, /data] }
 */
import { createHash } from 'node:crypto';
import { statSync } from 'node:fs';
import { dirname, resolve } from 'node:path';
import { parse } from 'yaml';
import { readText } from '../../../base/util/files/text-file.js';

export interface Image {
  readonly entrypoint: readonly string[];
  readonly cmd: readonly string[];
  /** '' for none. */
  readonly workingDir: string;
  readonly env: Readonly<Record<string, string>>;
  /** Folder of this machine that appears at workingDir; '' for none. */
  readonly files: string;
  /** Folders that each container has for itself, empty at its start. */
  readonly volumes: readonly string[];
}

const FIELDS = new Set(['entrypoint', 'cmd', 'workingDir', 'env', 'files', 'volumes']);
const PLAIN: Image = { entrypoint: [], cmd: [], workingDir: '', env: {}, files: '', volumes: [] };
/** Passes arguments to node if they begin with a flag or an unknown program, as the image of that name does. */
const NODE_ENTRY =
  'case "$1" in -*) set -- node "$@";; *) command -v -- "$1" >/dev/null 2>&1 || set -- node "$@";; esac; exec "$@"';

const BUILT_IN: Readonly<Record<string, Image>> = {
  node: { ...PLAIN, entrypoint: ['/bin/sh', '-c', NODE_ENTRY, 'node'], cmd: ['node'] },
  busybox: { ...PLAIN, cmd: ['sh'] },
  alpine: { ...PLAIN, cmd: ['sh'] },
  debian: { ...PLAIN, cmd: ['bash'] },
  ubuntu: { ...PLAIN, cmd: ['bash'] },
  bash: { ...PLAIN, cmd: ['bash'] },
};

export class ImagesError extends Error {
  override readonly name = 'ImagesError';
}

export class Images {
  /** Absolute path; '' for none. */
  readonly file: string;
  #version = '';
  #own: ReadonlyMap<string, Image> = new Map();

  constructor(file = '') {
    this.file = file === '' ? '' : resolve(file);
  }

  /** @returns null for an unknown image @throws ImagesError */
  find(name: string): Image | null {
    this.#refresh();
    for (const known of namesOf(name)) {
      const image = this.#own.get(known) ?? (Object.hasOwn(BUILT_IN, known) ? BUILT_IN[known] : undefined);
      if (image !== undefined) return image;
    }
    return null;
  }

  /** Whether the file has the image. The built-in names do not count. @throws ImagesError */
  lists(name: string): boolean {
    this.#refresh();
    return namesOf(name).some((known) => this.#own.has(known));
  }

  advice(name: string): string {
    const line = `"${namesOf(name).at(-1)}: { entrypoint: [node, /path/of/server.js] }"`;
    return this.file === ''
      ? `nothing is pulled on this node: start keel kube with --images FILE, and in that file a line as ${line}`
      : `nothing is pulled on this node: put a line as ${line} into ${this.file}`;
  }

  #refresh(): void {
    if (this.file === '') return;
    let version: string;
    let text: string;
    try {
      const { mtimeMs, size, ino } = statSync(this.file);
      version = `${mtimeMs}/${size}/${ino}`;
      if (version === this.#version) return;
      text = readText(this.file);
    } catch (err) {
      throw new ImagesError((err as Error).message);
    }
    this.#own = parseImages(text, this.file);
    this.#version = version;
  }
}

/** @param file source of the text; folders in it are relative to the file's @throws ImagesError */
export function parseImages(text: string, file: string): Map<string, Image> {
  const wrong = (what: string): never => {
    throw new ImagesError(`${file}: ${what}`);
  };
  let document: unknown;
  try {
    // Keep every value as typed: YAML would read the version 1.10 as the number 1.1.
    document = parse(text, { schema: 'failsafe', customTags: ['null'] }) ?? {};
  } catch (err) {
    return wrong((err as Error).message);
  }
  if (!isRecord(document)) return wrong('must be a map from names of images to what they run');
  const images = new Map<string, Image>();
  for (const [name, value] of Object.entries(document)) {
    if (!isRecord(value)) return wrong(`${name}: must be a map`);
    const unknown = Object.keys(value).find((key) => !FIELDS.has(key));
    if (unknown !== undefined) return wrong(`${name}: unknown field "${unknown}"; there are ${[...FIELDS].join(', ')}`);
    const words = (key: string): string[] => {
      const given = value[key] ?? [];
      const list = typeof given === 'string' ? ['/bin/sh', '-c', given] : given;
      if (!Array.isArray(list) || list.some((one) => typeof one === 'object')) wrong(`${name}.${key}: must be a list`);
      return (list as unknown[]).map(String);
    };
    const text = (key: string): string => {
      const given = value[key] ?? '';
      return typeof given === 'string' ? given : wrong(`${name}.${key}: must be a string`);
    };
    const env = value.env ?? {};
    if (!isRecord(env)) return wrong(`${name}.env: must be a map`);
    const files = text('files');
    const workingDir = text('workingDir');
    if (workingDir !== '' && !workingDir.startsWith('/')) return wrong(`${name}.workingDir: must be an absolute path`);
    images.set(short(name), {
      entrypoint: words('entrypoint'),
      cmd: words('cmd'),
      workingDir,
      env: Object.fromEntries(Object.entries(env).map(([key, one]) => [key, String(one ?? '')])),
      files: files === '' ? '' : resolve(dirname(file), files),
      volumes: words('volumes'),
    });
  }
  return images;
}

/** Combines image and container as `docker run` does. A pod's command replaces both entrypoint and cmd of the image. */
export function commandOf(image: Image, command: readonly string[] = [], args: readonly string[] = []): string[] {
  if (command.length > 0) return [...command, ...args];
  return [...image.entrypoint, ...(args.length > 0 ? args : image.cmd)];
}

export function imageId(image: Image): string {
  return `process://sha256:${createHash('sha256').update(JSON.stringify(image)).digest('hex')}`;
}

/** Names under which an image may be listed, the most exact first: with its tag, then without. */
function namesOf(name: string): string[] {
  const tagged = short(name).replace(/@.*/s, '');
  return [...new Set([tagged, tagged.replace(/:[^/:]*$/, '')])];
}

function short(name: string): string {
  return name.replace(/^(index\.)?docker\.io\//, '').replace(/^library\//, '');
}

function isRecord(value: unknown): value is Record<string, unknown> {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}
