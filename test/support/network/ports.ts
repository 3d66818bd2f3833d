import { once } from 'node:events';
import { connect } from 'node:net';
import { PortBlock } from '../../../src/testing/ports.js';

export { listen } from '../../../src/testing/ports.js';

/** Below the ports of `npm start` and of keel/testing. */
const block = new PortBlock({ first: 10_000, blocks: 48, size: 250 });

/** @returns `count` loopback ports that were free a moment ago, and that no other process of tests takes */
export function freePorts(count: number): Promise<number[]> {
  return block.take(count);
}

/** Whether the host and port of a URL accept a connection. */
export function isListening(url: string): Promise<boolean> {
  const { hostname, port } = new URL(url);
  const socket = connect(Number(port), hostname);
  return once(socket, 'connect')
    .then(
      () => true,
      () => false,
    )
    .finally(() => socket.destroy());
}
