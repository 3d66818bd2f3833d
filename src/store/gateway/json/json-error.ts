/** Invalid JSON for a message. The text is that of Go's protojson, which etcd's gateway passes on. */
export class JsonError extends Error {
  override readonly name = 'JsonError';
  readonly code = 'ERR_JSON';
}
