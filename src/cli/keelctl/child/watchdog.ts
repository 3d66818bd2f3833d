/**
 * A program that stops the command under a lock if keelctl cannot, because it was killed or suspended. keelctl writes to its input all
 * the time, and kills it when the command has ended. Arguments: the command's `Origin` as JSON, and the longest silence in ms.
 */
import { ignoreUserSignals } from '../../../base/util/runtime/user-signals.js';
import { Family } from './family.js';

const TICK_MS = 250;

ignoreUserSignals();
const [origin, silenceMs] = process.argv.slice(2) as [string, string];
await new Promise<void>((resolve) => {
  // Ticks are counted, so that a pause of this process does not look like a silence of keelctl.
  let ticks = 0;
  setInterval(() => ++ticks * TICK_MS > Number(silenceMs) && resolve(), TICK_MS);
  process.stdin.on('data', () => (ticks = 0));
  process.stdin.on('error', resolve).on('close', resolve);
});
await new Family(JSON.parse(origin)).stop();
process.exit();
