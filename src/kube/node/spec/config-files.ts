/** Files from a ConfigMap or a Secret. Sources: core/v1 ConfigMapVolumeSource, SecretVolumeSource. */
import type { ConfigMap, ConfigMapProjection, KeyToPath, Secret } from '../../api/api-types.js';

export interface VolumeFile {
  readonly content: Buffer;
  /** Permission bits: 0o644. */
  readonly mode: number;
}

/** @throws Error for an item whose key is missing */
export function configFiles(
  object: ConfigMap | Secret,
  { items = [], optional = false }: ConfigMapProjection,
  defaultMode: number,
): Map<string, VolumeFile> {
  const contents = contentsOf(object);
  const all = [...contents.keys()].map((key): KeyToPath => ({ key, path: key }));
  const files = new Map<string, VolumeFile>();
  for (const { key, path, mode = defaultMode } of items.length > 0 ? items : all) {
    const content = contents.get(key);
    if (content !== undefined) files.set(path, { content, mode });
    else if (!optional) {
      throw new Error(`references non-existent ${object.kind === 'Secret' ? 'secret' : 'config'} key: ${key}`);
    }
  }
  return files;
}

function contentsOf(object: ConfigMap | Secret): Map<string, Buffer> {
  const { kind, data = {} } = object;
  const binary = 'binaryData' in object ? object.binaryData : {};
  const plain = kind === 'Secret' ? 'base64' : 'utf8';
  return new Map([
    ...Object.entries(data).map(([key, text]): [string, Buffer] => [key, Buffer.from(text, plain)]),
    ...Object.entries(binary ?? {}).map(([key, text]): [string, Buffer] => [key, Buffer.from(text, 'base64')]),
  ]);
}
