import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { clock } from '../views/number-formats.js';
import { getJson } from './call.js';

interface KubeEvent {
  readonly metadata: { readonly uid: string; readonly creationTimestamp: string };
  readonly type?: string;
  readonly reason?: string;
  readonly message?: string;
  readonly count?: number;
  readonly lastTimestamp?: string | null;
  readonly eventTime?: string | null;
}

const POLL_MS = 2000;
const SHOWN = 20;

/** Events about one object, newest first. */
export function Events({ uid, namespace }: { readonly uid: string; readonly namespace: string }): JSX.Element | null {
  const [events, setEvents] = useState<readonly KubeEvent[]>([]);
  useEffect(() => {
    const path = `/api/v1/namespaces/${namespace || 'default'}/events?fieldSelector=involvedObject.uid=${uid}`;
    const load = (): void => {
      if (document.hidden) return;
      // The rest of the object is worth showing without them.
      getJson<{ items: KubeEvent[] }>(path).then(
        ({ items }) => setEvents(items),
        () => {},
      );
    };
    load();
    const timer = setInterval(load, POLL_MS);
    return () => clearInterval(timer);
  }, [uid, namespace]);
  if (events.length === 0) return null;
  const sorted = events.toSorted((a, b) => timeOf(b) - timeOf(a)).slice(0, SHOWN);
  return (
    <div class="part">
      <h3>Events</h3>
      <ol class="events">
        {sorted.map((event) => (
          <li key={event.metadata.uid} class={event.type === 'Warning' ? 'warning' : ''}>
            <span class="faint">{clock(timeOf(event))}</span> <strong>{event.reason}</strong> {event.message}
            {(event.count ?? 1) > 1 && <span class="faint"> ({event.count} times)</span>}
          </li>
        ))}
      </ol>
    </div>
  );
}

function timeOf({ lastTimestamp, eventTime, metadata }: KubeEvent): number {
  return Date.parse(lastTimestamp ?? eventTime ?? metadata.creationTimestamp);
}
