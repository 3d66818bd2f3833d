import { expect, test } from 'vitest';
import { Op } from '../../../src/client/index.js';
import { simulated } from '../concurrency/world.js';

test(
  'a closed watch delivers neither the rest of a revision nor what it had queued',
  simulated(async (world) => {
    const heard = world.other.watch('', { prefix: true });
    const unread = world.other.watch('', { prefix: true });
    const keys: string[] = [];
    heard.on('event', ({ kv }) => {
      keys.push(`${kv.key}`);
      void heard.close();
    });
    await unread.created();
    await world.other.txn({ success: [Op.put('a', ''), Op.put('b', '')] });
    await world.sleep();
    await unread.close();
    for await (const _ of unread) keys.push('queued');
    expect(keys).toEqual(['a']);
  }),
);
