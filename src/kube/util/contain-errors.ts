import type { Duplex } from 'node:stream';

/**
 * Makes an exception in any listener of a connection end that connection instead of the process. Parsers of all
 * protocols run in such listeners, and so does whatever they call at once.
 */
export function containExceptions(connection: Duplex, onException: (error: unknown) => void): void {
  const emit = connection.emit;
  connection.emit = (event: string | symbol, ...args: unknown[]): boolean => {
    try {
      return emit.call(connection, event, ...args);
    } catch (err) {
      connection.destroy();
      onException(err);
      return true;
    }
  };
}
