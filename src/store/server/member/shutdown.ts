import type { LogCompactor } from '../replication/log-compactor.js';
import type { MemberParts } from '../replication/parts.js';
import type { Pump } from '../replication/pump.js';
import type { Waker } from '../replication/waker.js';

const POLL_MS = 10;

export interface ClosingParts extends MemberParts {
  readonly waker: Waker;
  readonly pump: Pump;
  readonly compactor: LogCompactor;
}

/** Closes a member's parts, the peer connections first and the store last. */
export function closeParts(parts: ClosingParts, cb: () => void): void {
  const { waker, pump, compactor, mvcc, hub, wal, backend, env, config } = parts;
  // Finish the install of a snapshot and the apply of a large entry first: a half-changed store cannot be opened again.
  if (pump.installing || pump.applying) {
    env.timers.set(POLL_MS, () => closeParts(parts, cb));
    return;
  }
  waker.stop();
  compactor.stop();
  const log = env.log.with({ caller: 'store/server/member/shutdown.ts' });
  mvcc.close();
  hub.close(() => {
    wal.close((walError) => {
      if (walError !== null) log.error('closing the log failed', { error: walError.message });
      backend.close((err) => {
        if (err !== null && err !== undefined) log.error('closing the store failed', { error: err.message });
        log.info('closed the member', { name: config.name });
        cb();
      });
    });
  });
}
