import type { JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import { fromBase64, shown } from '../api/bytes.js';
import { read } from '../api/call.js';
import type { LeaseAnswer } from '../api/messages.js';
import { openKey } from '../state/place.js';
import { leaseName } from './lease-time.js';
import { duration, grouped } from './number-formats.js';

interface Lease {
  readonly id: string;
  readonly left: number;
  readonly granted: number;
  readonly keys: readonly string[];
}

const POLL_MS = 2000;
/** Leases whose details are asked for, since each takes a call. */
const LEASES_MAX = 100;
const KEYS_MAX = 20;

export function LeasesView(): JSX.Element {
  const [leases, setLeases] = useState<readonly Lease[] | null>(null);
  const [total, setTotal] = useState(0);
  const [error, setError] = useState('');
  useEffect(() => {
    let timer = 0;
    let gone = false;
    const poll = async (): Promise<void> => {
      try {
        const { leases: ids = [] } = await read<{ leases?: readonly { ID: string }[] }>('lease/leases', {});
        const found = await Promise.all(ids.slice(0, LEASES_MAX).map(({ ID }) => detailsOf(ID)));
        setTotal(ids.length);
        setLeases(found.filter(({ left }) => left >= 0).sort((a, b) => a.left - b.left));
        setError('');
      } catch (err) {
        setError((err as Error).message);
      }
      if (!gone) timer = setTimeout(() => void poll(), POLL_MS);
    };
    void poll();
    return () => {
      gone = true;
      clearTimeout(timer);
    };
  }, []);
  if (error !== '') return <p class="empty">{error}</p>;
  if (leases === null) return <p class="empty">Loading</p>;
  if (leases.length === 0) return <p class="empty">No leases. Keys with a lease are deleted when its time is over.</p>;
  return (
    <main class="list">
      {total > LEASES_MAX && (
        <p class="note">
          {LEASES_MAX} of {grouped(total)} leases
        </p>
      )}
      <table>
        <thead>
          <tr>
            <th>Lease</th>
            <th class="number">Time left</th>
            <th class="number">Granted</th>
            <th>Keys</th>
          </tr>
        </thead>
        <tbody>
          {leases.map(({ id, left, granted, keys }) => (
            <tr key={id}>
              <th scope="row">
                <code>{leaseName(id)}</code>
              </th>
              <td class="number">{duration(left)}</td>
              <td class="number">{duration(granted)}</td>
              <td>
                {keys.slice(0, KEYS_MAX).map((key) => (
                  <button key={key} type="button" class="link" onClick={() => openKey(key)}>
                    {shown(key)}
                  </button>
                ))}
                {keys.length > KEYS_MAX && `and ${grouped(keys.length - KEYS_MAX)} more`}
                {keys.length === 0 && <span class="faint">none</span>}
              </td>
            </tr>
          ))}
        </tbody>
      </table>
    </main>
  );
}

async function detailsOf(id: string): Promise<Lease> {
  const {
    TTL = '0',
    grantedTTL = '0',
    keys = [],
  } = await read<LeaseAnswer>('lease/timetolive', { ID: id, keys: true });
  return { id, left: Number(TTL), granted: Number(grantedTTL), keys: keys.map(fromBase64) };
}
