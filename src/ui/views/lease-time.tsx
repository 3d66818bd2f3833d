import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { read } from '../api/call.js';
import type { LeaseAnswer } from '../api/messages.js';
import { duration } from './number-formats.js';

const POLL_MS = 1000;

/** Lease as etcdctl prints it, and its time left. */
export function LeaseTime({ id }: { readonly id: string }): JSX.Element {
  const [left, setLeft] = useState<number | null>(null);
  useEffect(() => {
    const poll = (): void => {
      read<LeaseAnswer>('lease/timetolive', { ID: id }).then(
        ({ TTL = '0' }) => setLeft(Number(TTL)),
        () => setLeft(null),
      );
    };
    poll();
    const timer = setInterval(poll, POLL_MS);
    return () => clearInterval(timer);
  }, [id]);
  const rest = left === null ? '' : left < 0 ? ', ended' : `, ${duration(left)} left`;
  return (
    <>
      <code>{leaseName(id)}</code>
      {rest}
    </>
  );
}

export function leaseName(id: string): string {
  return BigInt(id).toString(16);
}
