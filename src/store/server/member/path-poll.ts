import type { Disk } from '../../../base/util/interfaces/env.js';
import type { Tickable } from '../replication/ticker.js';

/** With the usual heartbeat, the poll then runs every 0.9 s. That is within a second, at under ten system calls per second. */
const POLL_MS = 850;

/** Makes the part that lets a member notice a lost path while it creates and deletes no file. */
export function pathPoll(disk: Disk): Tickable {
  let dueAt = 0;
  return {
    tick(now) {
      if (now < dueAt) return;
      dueAt = now + POLL_MS;
      disk.guard?.poll();
    },
  };
}
