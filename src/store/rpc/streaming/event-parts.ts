/**
 * Merges each run of events that are adjacent in memory into one view, for a stream to queue. The store encodes events one after the
 * other, so runs are long. A buffer for each small event would cost more than the event itself.
 */
export function partsOf(events: readonly Buffer[]): readonly Buffer[] {
  if (events.length === 1) return events;
  const parts: Buffer[] = [];
  for (let i = 0; i < events.length; ) {
    const first = events[i++] as Buffer;
    const { buffer, byteOffset } = first;
    let { length } = first;
    for (let next = events[i]; next?.byteOffset === byteOffset + length && next.buffer === buffer; next = events[++i])
      length += next.length;
    parts.push(length === first.length ? first : Buffer.from(buffer, byteOffset, length));
  }
  return parts;
}
