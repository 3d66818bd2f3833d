import type { ComponentChildren, JSX } from 'preact';
import { useEffect, useState } from 'preact/hooks';
import type { Bytes } from '../api/bytes.js';
import { shown } from '../api/bytes.js';
import { needsLogin } from '../api/call.js';
import type { Quota, Quotas } from '../api/quotas.js';
import { readQuotas } from '../api/quotas.js';
import type { Sum, Usage } from '../api/usage.js';
import { askUsage, readUsage } from '../api/usage.js';
import { openKey, openPrefix } from '../state/place.js';
import { Dialog } from './dialog.js';
import { MAY_NOT_READ, useJob } from './job.js';
import { grouped, size } from './number-formats.js';
import type { ToolProps } from './tool-parts.js';
import { keyCount, ToolHeading } from './tool-parts.js';

/** The stored bytes of the prefixes one level further down, the largest first. A click on a prefix goes down to it. */
export function PrefixSizes({ prefix: first, onEnd }: ToolProps): JSX.Element {
  const [prefix, setPrefix] = useState(first);
  const pick = (name: Bytes): void => {
    if (name === prefix || !name.endsWith('/')) return openKey(name);
    openPrefix(name);
    setPrefix(name);
  };
  return <Sizes key={prefix} prefix={prefix} onEnd={onEnd} onPick={pick} />;
}

function Sizes({ prefix, onEnd, onPick }: ToolProps & { readonly onPick: (name: Bytes) => void }): JSX.Element {
  const [usage, setUsage] = useState<Usage | null>(null);
  const [quotas, setQuotas] = useState<Quotas | null>(null);
  const [mustRead, setMustRead] = useState(false);
  const job = useJob('read', MAY_NOT_READ);
  const quotaJob = useJob('read', 'Only users with the role root may see quotas.');
  const ask = (): void =>
    job.run(async () => {
      const told = await askUsage(prefix);
      setUsage(told);
      setMustRead(told === null);
      if (told !== null) quotaJob.run(async () => setQuotas(await readQuotas()));
    });
  useEffect(ask, []);
  const readAll = (): void =>
    job.run(async (stop) => {
      setUsage(null);
      for await (const sums of readUsage(prefix, stop)) setUsage(sums);
    });
  const row = (name: ComponentChildren, { keys, bytes, oldBytes }: Sum, of?: Bytes): JSX.Element => (
    <tr key={of}>
      <th scope="row">{name}</th>
      <td class="number">{grouped(keys)}</td>
      <td class="number">{size(bytes)}</td>
      {!mustRead && <td class="number">{size(oldBytes)}</td>}
      {quotas && <td>{of !== undefined && quotaText(quotas.byPrefix.get(of))}</td>}
    </tr>
  );
  const link = (name: Bytes): JSX.Element => (
    <button type="button" class="link" onClick={() => onPick(name)}>
      {shown(name)}
    </button>
  );
  const more = usage === null ? 0 : usage.groups - usage.largest.length;
  return (
    <Dialog label="Sizes" onClose={onEnd} isAway={needsLogin.value}>
      <ToolHeading title="Sizes in" prefix={prefix} />
      {mustRead && (
        <p>
          This server cannot tell the sizes, so the page has to read every key and value, which loads the cluster. Old
          versions are not counted.
        </p>
      )}
      <div class="results">
        {usage !== null && (
          <table>
            <thead>
              <tr>
                <th>Prefix or key</th>
                <th class="number">Keys</th>
                <th class="number">Stored</th>
                {!mustRead && <th class="number">In old versions</th>}
                {quotas && <th>Quota</th>}
              </tr>
            </thead>
            <tbody>
              {usage.largest.map((one) => row(link(one.name), one, one.name === prefix ? undefined : one.name))}
              {more > 0 && row(`${grouped(more)} more`, unlisted(usage))}
            </tbody>
            <tfoot>{row('Total', usage.total, prefix)}</tfoot>
          </table>
        )}
      </div>
      <p class="faint">
        {usage === null ? job.isRunning && 'Loading' : progress(usage, job.isRunning)}{' '}
        {usage?.isPartial && 'Only the keys that you may read are counted. '}
        {Boolean(quotas?.byPrefix.size) && 'A quota counts about 50 more bytes for each key, and no old versions. '}
        {quotas?.isComplete === false && 'Only the fullest quotas are shown. '}
        {quotaJob.error}
      </p>
      {job.error !== '' && <p role="alert">{job.error}</p>}
      <div class="actions">
        {mustRead && (
          <button type="button" onClick={job.isRunning ? job.stop : readAll}>
            {job.isRunning ? 'Stop' : 'Read all keys'}
          </button>
        )}
        <button key="end" type="button" onClick={onEnd}>
          Close
        </button>
      </div>
    </Dialog>
  );
}

function progress({ revision, total, left }: Usage, isRunning: boolean): string {
  if (left === 0) return `At revision ${grouped(revision)}.`;
  const part = `${grouped(total.keys)} of ${keyCount(total.keys + left)}`;
  return isRunning ? `Read ${part}.` : `Stopped after ${part}, so these sizes are incomplete.`;
}

function unlisted({ largest, total }: Usage): Sum {
  const rest = (figure: keyof Sum): number => largest.reduce((left, group) => left - group[figure], total[figure]);
  return { keys: rest('keys'), bytes: rest('bytes'), oldBytes: rest('oldBytes') };
}

function quotaText(quota: Quota | undefined): string {
  if (quota === undefined) return '';
  const { bytes, keys, bytesMax, keysMax, bytesPerSecond } = quota;
  const share = (used: number, max: number): string => `${max === 0 ? 100 : Math.floor((100 * used) / max)}% of`;
  const bounds = [
    bytesMax !== undefined && `${share(bytes, bytesMax)} ${size(bytesMax)}`,
    keysMax !== undefined && `${share(keys, keysMax)} ${keyCount(keysMax)}`,
    bytesPerSecond !== undefined && `${size(bytesPerSecond)}/s`,
  ];
  return bounds.filter(Boolean).join(', ');
}
