import { mkdtempSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { writeDurably } from '../../base/util/files/durable-file.js';
import type { Step } from './explain.js';
import { callText, seconds, stepsTo } from './explain.js';
import { SCRIPT, STYLE } from './picture-assets.js';
import type { Report } from './report.js';

const ROW_PX = 19;
/** Bars that overlap get rows of their own in a lane, up to this number. */
const ROWS_MAX = 4;

const LEGEND = {
  leader: 'Leader',
  follower: 'Follower',
  learner: 'Learner',
  candidate: 'Candidate',
  leaderless: 'Knows no leader',
  paused: 'Paused',
  down: 'Down',
  fault: 'Fault',
  ok: 'Succeeded',
  fail: 'Rejected',
  unknown: 'Outcome unknown',
  related: 'Led there',
  marked: 'Offending',
};

interface Bar {
  readonly startMs: number;
  readonly endMs: number;
  /** The CSS classes. */
  readonly kind: string;
  readonly text: string;
  /** What stands on the bar. Default: `text`. */
  readonly label?: string;
}

/** Maps a time to a position from 0 to 100. */
type Scale = (ms: number) => number;

/** Writes the picture of a run, by default into a new temporary folder. @returns the path of the file */
export function writePicture(
  report: Report,
  file = join(mkdtempSync(join(tmpdir(), 'keel-sim-')), 'run.html'),
): string {
  writeDurably(file, pictureOf(report), { mode: 0o666, followsLink: true });
  return file;
}

/** Returns an HTML page that needs no other file. */
export function pictureOf(report: Report): string {
  const { title, failure, replay, endMs } = report;
  const steps = failure === null ? [] : stepsTo(failure, report);
  const legend = Object.entries(LEGEND).map(([kind, name]) => `<span><i class="${kind}"></i>${name}</span>`);
  return `<!doctype html>
<html lang="en"><meta charset="utf-8"><title>${escaped(title)}</title><style>${STYLE}</style>
<h1>${escaped(failure?.promise ? `Broken promise: ${failure.promise}` : `${title} ${failure ? 'failed' : 'passed'}`)}</h1>
${failure === null ? '' : `<pre>${escaped(failure.details)}</pre>${closeUp(report, steps, failure.atMs)}`}
<h2>The whole run</h2>
<p><label>Zoom <input id="zoom" type="range" min="0" max="13" step="0.25" value="0"></label>${legend.join(' ')}</p>
<div id="run" data-seconds="${endMs / 1000}"><div>${wholeRun(report, steps)}</div></div>
<pre id="chosen">Click a bar to read it here. The slider then zooms in on it. The number on a member's bar is its term.</pre>
${replay === undefined ? '' : `<h2>Reproduce</h2><pre>${escaped(replay)}</pre>`}
<script>${SCRIPT}</script></html>
`;
}

/** Calls take milliseconds and faults take seconds, so this axis gives equal room to each gap between two events. */
function closeUp(report: Report, steps: readonly Step[], atMs: number): string {
  const events = steps.flatMap(({ startMs, endMs }) => [startMs, endMs]).filter((ms) => ms < atMs);
  const times = [...new Set([...events, atMs, atMs + 0.001])].sort((a, b) => a - b);
  const scale: Scale = (ms) => {
    const next = times.findIndex((time) => time > ms);
    if (next <= 0) return next === 0 ? 0 : 100;
    const [from, to] = times.slice(next - 1) as [number, number];
    return (100 * (next - 1 + (ms - from) / (to - from))) / (times.length - 1);
  };
  // Each member's last state goes on beyond the end, so that a state that began with the failure is visible.
  const last = new Map(report.spans.map((span) => [span.member, span]));
  const spans = report.spans
    .map((span) => (span === last.get(span.member) ? { ...span, endMs: span.endMs + 0.001 } : span))
    .filter(({ startMs, endMs }) => scale(startMs) < scale(endMs));
  const lanes = [
    ...steps.map((step) =>
      lane(`${seconds(step.startMs)} · ${step.who} · ${step.text}`, [{ ...step, label: '' }], scale, atMs),
    ),
    ...memberBars(spans).map(([name, bars]) => lane(name, bars, scale, atMs)),
  ];
  return `<h2>What led there</h2>
<p>${escaped(report.title)} failed at ${seconds(atMs)}, the dotted line. The bars show order and overlap, and are not to scale.</p>
<div id="steps">${lanes.join('\n')}</div>`;
}

function wholeRun({ spans, faults, calls, endMs, failure }: Report, steps: readonly Step[]): string {
  const related = new Set(steps.map(({ call }) => call));
  const clients = byLane(calls, (call) => {
    const kind = call.isMarked ? 'marked' : `${call.outcome}${related.has(call) ? ' related' : ''}`;
    return [call.client, { startMs: call.startMs, endMs: call.endMs ?? endMs, kind, text: callText(call) }];
  });
  const lanes = [
    ...clients,
    ...byLane(faults, (fault) => ['faults', { ...fault, kind: 'fault' }]),
    ...memberBars(spans),
  ];
  const scale: Scale = (ms) => 100 * Math.min(1, ms / (endMs || 1));
  return [...lanes.map(([name, bars]) => lane(name, bars, scale, failure?.atMs)), lane('', [], scale)].join('\n');
}

function memberBars(spans: Report['spans']): [string, Bar[]][] {
  return byLane(spans, (span) => [
    span.member,
    { ...span, kind: span.state, label: `${span.term || ''} ${LEGEND[span.state]}` },
  ]);
}

function byLane<T>(items: readonly T[], place: (item: T) => [string, Bar]): [string, Bar[]][] {
  const lanes = new Map<string, Bar[]>();
  for (const [name, bar] of items.map(place)) {
    if (!lanes.has(name)) lanes.set(name, []);
    lanes.get(name)?.push(bar);
  }
  return [...lanes].sort(([a], [b]) => a.localeCompare(b, 'en', { numeric: true }));
}

/** @param bars in the order of their starts */
function lane(name: string, bars: readonly Bar[], scale: Scale, failedAtMs?: number): string {
  const rowEnds = [0];
  const drawn = bars.map(({ startMs, endMs, kind, text, label = text }) => {
    const free = rowEnds.findIndex((end) => end <= startMs);
    const row = free >= 0 ? free : Math.min(rowEnds.length, ROWS_MAX - 1);
    rowEnds[row] = endMs;
    const place = `left:${scale(startMs).toFixed(6)}%;width:${(scale(endMs) - scale(startMs)).toFixed(6)}%;top:${row * ROW_PX}px`;
    const title = `${seconds(startMs)} to ${seconds(endMs)}: ${text}`;
    return `<div class="${kind}" style="${place}" title="${escaped(title)}"><span>${escaped(label)}</span></div>`;
  });
  if (failedAtMs !== undefined) drawn.push(`<div class="failure" style="left:${scale(failedAtMs)}%"></div>`);
  const track = `<div class="track" style="min-height:${rowEnds.length * ROW_PX - 1}px">${drawn.join('')}</div>`;
  return `<div class="lane"><div class="label">${escaped(name)}</div>${track}</div>`;
}

function escaped(text: string): string {
  return text.replace(/[&<>"]/g, (char) => `&#${char.charCodeAt(0)};`);
}
