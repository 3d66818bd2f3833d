import { quote } from '../../../base/go/quote.js';
import type { Context } from '../../common/context.js';
import { runUnderLock } from '../child/under-lock.js';
import { hold, holdUntilInterrupted, TTL_DEFAULT } from './hold.js';

/** Holds a lock while a command runs, and exits with its status. Without a command, holds the lock until interrupted. */
export async function runLock(context: Context, args: string[]): Promise<void> {
  const [name, ...command] = args as [string, ...string[]];
  const ttl = context.flags.int('ttl');
  const claim = { name, value: '', ttl: ttl > 0 ? ttl : TTL_DEFAULT, lostText: 'session expired' };
  if (command.length === 0) return holdUntilInterrupted(context, claim);
  const lostText = `session expired: the lock ${quote(name)} was lost while its command ran`;
  const failure = await hold(context, { ...claim, lostText }, (lock) => runUnderLock(command, context.io.env, lock));
  if (failure !== null) throw failure;
}
