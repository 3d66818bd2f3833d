/** Invalid JSON for a message. The error text matches Go's protojson, whose errors etcd's gateway passes on. */
export class JsonError extends Error {
  override readonly name = 'JsonError';
  readonly code = 'ERR_JSON';
}
