/**
 * Parses a size such as `268435456`, `256MiB`, `256Mi`, `0.5GiB` or `500MB`. As in Kubernetes, a unit without `i` is a
 * power of 1,000.
 * @returns bytes; null if the text is no size
 */
export function parseByteSize(text: string): number | null {
  const match = /^(\d+(?:\.\d+)?) ?(?:([kmgt])(i?))?b?$/i.exec(text.trim());
  if (match === null) return null;
  const [, number, unit, binary] = match;
  const power = unit === undefined ? 0 : 'kmgt'.indexOf(unit.toLowerCase()) + 1;
  return Math.floor(Number(number) * (binary ? 1024 : 1000) ** power);
}
