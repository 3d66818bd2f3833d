import type { JSX } from 'preact';
import { byName } from '../state/members.js';
import { samples } from '../state/samples.js';
import type { Interval, Lane, Rate } from '../state/spans.js';
import { gapsOf, lanesOf, ratesOf } from '../state/spans.js';
import { clock, grouped } from './number-formats.js';
import { ROLE_NAMES } from './role-names.js';

const AXIS_MS_MIN = 60_000;
const NAMES = { ...ROLE_NAMES, gap: 'Not polled' };

/** Draws a lane for each member, and the rate of revisions below them. */
export function Timeline(): JSX.Element | null {
  const [first, last] = [samples.value[0], samples.value.at(-1)];
  if (first === undefined || last === undefined) return null;
  const axis = { from: first.at, to: Math.max(last.at, first.at + AXIS_MS_MIN) };
  const lanes = lanesOf(samples.value).sort(byName);
  const gaps = gapsOf(samples.value);
  const drawn = new Set<string>(lanes.flatMap(({ spans }) => spans.map(({ role }) => role)));
  if (gaps.length > 0) drawn.add('gap');
  const legend = Object.entries(NAMES).filter(([kind]) => drawn.has(kind));
  return (
    <details class="timeline" aria-label="Timeline" open>
      <summary>
        Timeline of terms and roles
        {legend.map(([kind, name]) => (
          <span key={kind} class="legend">
            <i data-kind={kind} /> {name}
          </span>
        ))}
      </summary>
      <div class="lanes">
        {lanes.map((lane) => (
          <MemberLane key={lane.id} lane={lane} axis={axis} />
        ))}
        <RateChart rates={ratesOf(samples.value)} axis={axis} />
        <div class="gaps">
          {gaps.map((gap) => (
            <div key={gap.from} data-kind="gap" style={placed(gap, axis)} title={titled(NAMES.gap, gap)} />
          ))}
        </div>
        <div class="axis">
          <time>{clock(axis.from)}</time>
          <time>{clock((axis.from + axis.to) / 2)}</time>
          <time>{clock(axis.to)}</time>
        </div>
      </div>
    </details>
  );
}

function MemberLane({ lane, axis }: { lane: Lane; axis: Interval }): JSX.Element {
  const name = lane.isRemoved ? `${lane.name} (removed)` : lane.name;
  return (
    <>
      <span title={name}>{name}</span>
      <ol aria-label={name}>
        {lane.spans.map((span, i) => {
          const text = span.term === null ? NAMES[span.role] : `${NAMES[span.role]}, term ${span.term}`;
          return (
            <li key={i} data-kind={span.role} style={placed(span, axis)} title={titled(text, span)}>
              {span.term !== null && <b>{span.term}</b>} <span>{NAMES[span.role]}</span>
            </li>
          );
        })}
      </ol>
    </>
  );
}

function RateChart({ rates, axis }: { rates: readonly Rate[]; axis: Interval }): JSX.Element {
  const peak = Math.max(0, ...rates.map(({ perSecond }) => perSecond));
  const label = `peak ${grouped(Number(peak.toFixed(peak < 10 ? 1 : 0)))}`;
  // A rate of zero is a thin line, so that it differs from an unknown rate.
  const bars = rates.map(({ from, to, perSecond }) => {
    return `M${percent(from, axis)} 100V${97 * (1 - perSecond / (peak || 1))}H${percent(to, axis)}V100Z`;
  });
  return (
    <>
      <span class="faint">
        Revisions/s
        <br />
        {label}
      </span>
      <svg role="img" aria-label={`Revisions a second, ${label}`} viewBox="0 0 100 100" preserveAspectRatio="none">
        <path d={bars.join('')} />
      </svg>
    </>
  );
}

function percent(time: number, axis: Interval): number {
  return (100 * (time - axis.from)) / (axis.to - axis.from);
}

function placed({ from, to }: Interval, axis: Interval): { left: string; right: string } {
  return { left: `${percent(from, axis)}%`, right: `${100 - percent(to, axis)}%` };
}

function titled(text: string, { from, to }: Interval): string {
  return `${text}: ${clock(from)} to ${clock(to)}`;
}
