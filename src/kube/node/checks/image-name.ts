/** The grammar of image references. Source: github.com/distribution/reference. */

const HOST_PART = /^[a-z0-9](?:[a-z0-9-]*[a-z0-9])?$/i;
const PATH_PART = /^[a-z0-9]+(?:(?:[._]|__|-+)[a-z0-9]+)*$/;
const TAG = /^\w[\w.-]{0,127}$/;
const DIGEST = /^([a-z][a-z0-9]*(?:[-_+.][a-z][a-z0-9]*)*):([0-9a-f]{32,})$/i;
const DIGEST_CHARS = new Map([
  ['sha256', 64],
  ['sha384', 96],
  ['sha512', 128],
]);
const PATH_CHARS_MAX = 255;
const INVALID = 'invalid reference format';

/** @returns why no kubelet can parse the name, or null */
export function imageNameError(image: string): string | null {
  if (/^[a-f0-9]{64}$/.test(image)) {
    return `invalid repository name (${image}), cannot specify 64-byte hexadecimal strings`;
  }
  const [registry, rest] = splitRegistry(image);
  const [repository] = cut(rest, ':');
  if (repository !== repository.toLowerCase()) return `${INVALID}: repository name (${repository}) must be lowercase`;
  const [tagged, digest] = cut(rest, '@');
  const [path, tag] = cut(tagged, ':');
  // A first part such as `my_team.eu` is no host name, but it is a valid part of a path.
  const fullPath = isRegistry(registry) ? path : `${registry}/${path}`;
  if (!fullPath.split('/').every((part) => PATH_PART.test(part))) return INVALID;
  if (tag !== undefined && !TAG.test(tag)) return INVALID;
  if (digest !== undefined && !DIGEST.test(digest)) return INVALID;
  if (fullPath.length > PATH_CHARS_MAX) return `repository name must not be more than ${PATH_CHARS_MAX} characters`;
  return digest === undefined ? null : digestError(digest);
}

function splitRegistry(image: string): [registry: string, rest: string] {
  const [first, rest] = cut(image, '/');
  if (rest === undefined) return ['docker.io', `library/${image}`];
  if (first === 'docker.io' || first === 'index.docker.io') {
    return ['docker.io', rest.includes('/') ? rest : `library/${rest}`];
  }
  return first === 'localhost' || /[.:A-Z]/.test(first) ? [first, rest] : ['docker.io', image];
}

function isRegistry(text: string): boolean {
  const host = text.replace(/:\d+$/, '');
  return /^\[[a-f0-9:]+\]$/i.test(host) || host.split('.').every((part) => HOST_PART.test(part));
}

function digestError(digest: string): string | null {
  const [algorithm, hex = ''] = cut(digest, ':');
  const chars = DIGEST_CHARS.get(algorithm);
  if (chars === undefined) return 'unsupported digest algorithm';
  if (hex.length !== chars) return 'invalid checksum digest length';
  return hex === hex.toLowerCase() ? null : 'invalid checksum digest format';
}

function cut(text: string, separator: string): [before: string, after?: string] {
  const at = text.indexOf(separator);
  return at < 0 ? [text] : [text.slice(0, at), text.slice(at + 1)];
}
