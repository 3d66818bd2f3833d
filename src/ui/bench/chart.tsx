import { useLayoutEffect, useRef } from 'preact/hooks';
import uPlot from 'uplot';

const HEIGHT = 280;
const AXIS = { stroke: '#444', grid: { stroke: '#e8e8e8', width: 1 } };

export interface Line {
  readonly label: string;
  readonly color: string;
  readonly isDashed: boolean;
  /** The line shows a setting, so its points are no measurements. */
  readonly isGuide?: boolean;
  readonly points: readonly (readonly [x: number, y: number | null])[];
}

/** A shaded range of the x axis. */
export interface Band {
  readonly label: string;
  readonly color: string;
  readonly from: number;
  readonly to: number;
}

/** A symbol on a point. A point without a value is marked at the top. */
export interface Mark {
  readonly symbol: string;
  readonly label: string;
  readonly color: string;
  readonly x: number;
  readonly y: number | null;
}

export interface Scale {
  readonly label: string;
  readonly isLog?: boolean;
  readonly text?: (value: number) => string;
  readonly ticks?: number[];
}

interface Props {
  readonly title: string;
  readonly x: Omit<Scale, 'isLog'>;
  readonly y: Scale;
  readonly lines: readonly Line[];
  readonly bands?: readonly Band[];
  readonly marks?: readonly Mark[];
  readonly caption?: string;
}

export function Chart(props: Props) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => draw(box.current!, props), [props]);
  return (
    <figure>
      <h2>{props.title}</h2>
      <div ref={box} />
      {props.caption && <figcaption>{props.caption}</figcaption>}
    </figure>
  );
}

function draw(box: HTMLElement, { x, y, lines, bands = [], marks = [] }: Props): void {
  const shown = lines.filter(({ points }) => points.length > 0);
  if (shown.length === 0) return box.append('Nothing was measured.');
  const size = () => ({ width: box.clientWidth, height: HEIGHT });
  const options: uPlot.Options = {
    ...size(),
    padding: [10, 30, 0, 0],
    scales: {
      x: { time: false, range: (_, _min, max) => [0, max] },
      y: y.isLog ? { distr: 3 } : { range: (_, _min, max) => [0, 1.1 * max || 1] },
    },
    axes: [axisOf(x), { ...axisOf(y), size: 65 }],
    series: [
      {},
      ...shown.map(
        ({ label, color, isDashed, isGuide }): uPlot.Series => ({
          label,
          stroke: color,
          width: 2,
          dash: isDashed ? [6, 5] : [],
          ...(isGuide && { points: { show: false } }),
        }),
      ),
    ],
    legend: { live: false },
    cursor: { show: false },
    hooks: { draw: [(plot) => drawBands(plot, bands), (plot) => drawMarks(plot, marks)] },
  };
  const data = uPlot.join(shown.map(({ points }) => [points.map(([at]) => at), points.map(([, value]) => value)]));
  const plot = new uPlot(options, data, box);
  new ResizeObserver(() => plot.setSize(size())).observe(box);
}

function textOf({ text }: Scale, value: number | null | undefined): string {
  if (typeof value !== 'number') return '';
  return text?.(value) ?? value.toLocaleString('en-US', { maximumFractionDigits: 2 });
}

function axisOf(scale: Scale): uPlot.Axis {
  const { label, ticks } = scale;
  return { ...AXIS, label, ...(ticks && { splits: ticks }), values: (_, all) => all.map((one) => textOf(scale, one)) };
}

function drawBands(plot: uPlot, bands: readonly Band[]): void {
  const { ctx, bbox } = plot;
  const lineHeight = 15 * devicePixelRatio;
  ctx.save();
  ctx.beginPath();
  ctx.rect(bbox.left, bbox.top, bbox.width, bbox.height);
  ctx.clip();
  ctx.textAlign = 'left';
  for (const [i, { label, color, from, to }] of bands.entries()) {
    const left = plot.valToPos(from, 'x', true);
    ctx.fillStyle = `${color}14`;
    ctx.fillRect(left, bbox.top, plot.valToPos(to, 'x', true) - left, bbox.height);
    ctx.fillStyle = color;
    ctx.fillRect(left, bbox.top, devicePixelRatio, bbox.height);
    ctx.fillText(` ${label}`, left, bbox.top + lineHeight * (i + 0.6));
  }
  ctx.restore();
}

function drawMarks(plot: uPlot, marks: readonly Mark[]): void {
  const { ctx, bbox } = plot;
  const size = 20 * devicePixelRatio;
  ctx.save();
  ctx.font = `bold ${size}px system-ui, sans-serif`;
  ctx.textAlign = 'center';
  ctx.textBaseline = 'middle';
  ctx.lineWidth = 2 * devicePixelRatio;
  ctx.setLineDash([]);
  for (const { symbol, label, color, x, y } of marks) {
    const left = plot.valToPos(x, 'x', true);
    const top = y === null ? bbox.top : plot.valToPos(y, 'y', true);
    ctx.fillStyle = color;
    ctx.strokeStyle = color;
    ctx.strokeText(symbol, left, top);
    ctx.fillText(label, left, top + 1.3 * size);
  }
  ctx.restore();
}
