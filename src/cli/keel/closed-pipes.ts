/** Keeps a server running when the reader of its stdout or stderr has gone, such as a log collector that is restarted. */
export function outliveReaders(): void {
  for (const stream of [process.stdout, process.stderr]) stream.on('error', () => {});
}
