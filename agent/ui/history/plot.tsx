/** Draws a chart with uPlot, and shows the values at the time that the mouse, a finger or a key has chosen. */

import { useLayoutEffect, useMemo, useRef, useState } from 'preact/hooks';
import uPlot from 'uplot';
import { durationText } from '../../../proto/time/duration.ts';
import { trouble } from '../data/status.ts';
import { type Chart, formatValue, readingAt, type Shade, stopsOf } from '../text/chart.ts';
import { formatStep, formatTick } from '../text/time.ts';

interface Props {
  readonly chart: Chart;
  readonly unit: string;
  /** For screen readers. */
  readonly label: string;
  /** What the red times are called. */
  readonly outage?: string;
}

const hidden = { left: -10, top: -10 };
const keySteps: Readonly<Record<string, number>> = {
  ArrowLeft: -1,
  ArrowDown: -1,
  ArrowRight: 1,
  ArrowUp: 1,
  PageDown: -10,
  PageUp: 10,
  Home: Number.NEGATIVE_INFINITY,
  End: Number.POSITIVE_INFINITY,
};

export function Plot(props: Props) {
  const { chart, unit, label, outage = 'Outage' } = props;
  const box = useRef<HTMLDivElement>(null);
  const plot = useRef<uPlot>(null);
  // uPlot is created once and reads the newest props from here, so that new data keeps the pointer.
  const newest = useRef(props);
  newest.current = props;
  const [left, setLeft] = useState(hidden.left);

  useLayoutEffect(() => {
    const element = box.current!;
    const size = () => ({ width: element.clientWidth, height: element.clientHeight });
    const options = optionsOf(element, () => newest.current, setLeft);
    const created = new uPlot({ ...options, ...size() }, dataOf(newest.current.chart), element);
    plot.current = created;
    const resizes = new ResizeObserver(() => created.setSize(size()));
    resizes.observe(element);
    const dark = matchMedia('(prefers-color-scheme: dark)');
    dark.onchange = () => created.redraw();
    return () => {
      dark.onchange = null;
      resizes.disconnect();
      created.destroy();
    };
  }, []);
  // While the page's data is stale, green turns grey.
  useLayoutEffect(() => plot.current!.setData(dataOf(chart)), [chart, trouble.value === null]);

  const reading = left < 0 ? null : readingOf(plot.current!, chart, left);
  const names = { outage, flapping: 'Many short outages', maintenance: 'Maintenance' };
  const texts = reading === null ? [] : describe(reading, unit, names);
  const stops = useMemo(() => stopsOf(chart), [chart]);
  const distances = stops.map((at) => Math.abs(at - (reading?.at ?? chart.to)));
  const stop = Math.max(0, distances.lastIndexOf(Math.min(...distances)));

  const hide = () => plot.current!.setCursor(hidden);
  const onKeyDown = (event: KeyboardEvent) => {
    if (event.key === 'Escape') hide();
    const step = keySteps[event.key];
    if (step === undefined || stops.length === 0 || event.altKey) return;
    event.preventDefault();
    // The first arrow key shows the newest value.
    const wanted = stop + (reading === null && Math.abs(step) === 1 ? 0 : step);
    const at = stops[Math.max(0, Math.min(stops.length - 1, wanted))]!;
    plot.current!.setCursor({ left: plot.current!.valToPos(at, 'x'), top: 0 });
  };
  const onPointer = ({ clientX }: PointerEvent) => {
    const { x, width } = plot.current!.over.getBoundingClientRect();
    plot.current!.setCursor({ left: Math.max(0, Math.min(width, clientX - x)), top: 0 });
  };

  const x = left + (plot.current?.over.offsetLeft ?? 0);
  const width = box.current?.clientWidth ?? 0;
  return (
    <div class="chart">
      <div
        ref={box}
        class="plot"
        role="slider"
        tabIndex={0}
        aria-label={label}
        aria-valuemin={0}
        aria-valuemax={Math.max(0, stops.length - 1)}
        aria-valuenow={stop}
        aria-valuetext={texts.join('. ') || 'Use the arrow keys to read the values'}
        onKeyDown={onKeyDown}
        onPointerDown={onPointer}
        onPointerMove={onPointer}
        onPointerLeave={({ pointerType }) => pointerType === 'mouse' && hide()}
        onPointerCancel={hide}
        onBlur={hide}
      />
      {reading !== null && (
        <ul
          class="reading"
          aria-hidden="true"
          style={x < width / 2 ? { '--left': `${x + 12}px` } : { '--right': `${width - x + 12}px` }}
        >
          {texts.map((text) => (
            <li key={text}>{text}</li>
          ))}
        </ul>
      )}
      <ul class="legend">
        <li class="mean">Mean</li>
        <li class="band">Lowest to highest</li>
        {Object.entries(names).map(([kind, name]) => {
          const count =
            kind === 'outage' ? chart.outages : chart.shades.filter((shade) => shade.kind === kind).length;
          return count > 0 && <li key={kind} class={kind}>{`${name} (${count})`}</li>;
        })}
        {chart.limits.map(({ tone, value }) => (
          <li key={`${tone} ${value}`} class={`limit ${tone}`}>
            {tone === 'bad' ? 'Critical' : 'Warning'} at {formatValue(value, unit)}
          </li>
        ))}
      </ul>
    </div>
  );
}

/** Returns what is `left` pixels from the start of the time axis, or at most 4 pixels away. */
function readingOf(plot: uPlot, chart: Chart, left: number) {
  const secondsPerPixel = ((chart.to - chart.from) * uPlot.pxRatio) / plot.bbox.width;
  return readingAt(chart, chart.from + left * secondsPerPixel, 4 * secondsPerPixel);
}

function describe(
  { at, sample, shades }: ReturnType<typeof readingAt>,
  unit: string,
  names: Record<Shade['kind'], string>,
): string[] {
  const format = (value: number) => formatValue(value, unit);
  const shaded = shades.slice(0, 3).map(({ kind, from, to }) => {
    return `${names[kind]}: ${durationText((to - from) * 1_000)} from ${formatStep(from * 1_000)}`;
  });
  if (shades.length > 3) shaded.push(`and ${shades.length - 3} more`);
  if (sample === undefined) return [formatStep(at * 1_000), 'No value', ...shaded];
  const { from, to, low, mean, high } = sample;
  const values =
    low === high
      ? [format(mean)]
      : [`Mean ${format(mean)}`, `Lowest ${format(low)}, highest ${format(high)}`];
  return [formatStep(from * 1_000, (to - from) * 1_000), ...values, ...shaded];
}

/** Returns the columns for time, highest, lowest and mean. uPlot breaks a line at a row of nulls. */
function dataOf({ lines }: Chart): uPlot.AlignedData {
  const rows = lines.flatMap((line) => [...line, { at: line.at(-1)!.at, high: null, low: null, mean: null }]);
  const column = (name: 'high' | 'low' | 'mean') => rows.map((row) => row[name]);
  return [rows.map(({ at }) => at), column('high'), column('low'), column('mean')];
}

function optionsOf(element: HTMLElement, props: () => Props, onCursor: (left: number) => void) {
  // A canvas knows neither variables nor `light-dark()`, so let the browser compute each colour.
  const color = (name: string) => () => {
    element.style.color = `var(--${name})`;
    return getComputedStyle(element).color;
  };
  const axis = {
    font: '12px system-ui, sans-serif',
    stroke: color('quiet'),
    grid: { stroke: color('line'), width: 1 },
    ticks: { show: false },
  };
  const edge = { width: 0, points: { show: false } };
  const dataIdx = (plot: uPlot, series: number) => {
    const { sample } = readingOf(plot, props().chart, plot.cursor.left!);
    return series === 3 && sample !== undefined ? plot.data[0].indexOf(sample.at) : null;
  };
  /** Returns the rows that get a dot: all of a few, and otherwise those that no line reaches. */
  const dotted = ({ data: [, , , means = []] }: uPlot) =>
    Array.from(means.keys()).filter(
      (at) => means[at] != null && (means.length <= 15 || (means[at - 1] ?? means[at + 1]) == null),
    );
  return {
    padding: [10, 4, 0, 0],
    legend: { show: false },
    cursor: { y: false, dataIdx, points: { size: 9, fill: color('series') } },
    scales: {
      x: { range: () => [props().chart.from, props().chart.to] },
      y: { range: () => [props().chart.bottom, props().chart.top * 1.05] },
    },
    axes: [
      {
        ...axis,
        size: 26,
        space: 60,
        // A label at the right edge would be cut off.
        values: (plot, ticks, _, __, step) =>
          ticks.map((at) =>
            plot.valToPos(at, 'x') > plot.bbox.width / uPlot.pxRatio - 18
              ? ''
              : formatTick(at * 1_000, step * 1_000),
          ),
      },
      {
        ...axis,
        space: 32,
        size: (_, labels) => Math.max(60, ...(labels ?? []).map(({ length }) => 7 * length + 4)),
        values: (_, ticks) =>
          ticks.map((tick) => (props().chart.figures ? formatValue(tick, props().unit) : '')),
      },
    ],
    series: [
      {},
      edge,
      edge,
      {
        stroke: color('series'),
        width: 1.5,
        points: { show: true, filter: dotted, size: 6, fill: color('series') },
      },
    ],
    bands: [{ series: [1, 2], fill: color('band') }],
    hooks: {
      drawAxes: [(plot) => drawBackground(plot, props().chart, (name) => color(name)())],
      setCursor: [(plot) => onCursor(plot.cursor.left!)],
    },
  } satisfies Partial<uPlot.Options>;
}

/** Draws the shaded times and the thresholds. */
function drawBackground(plot: uPlot, { shades, limits }: Chart, color: (name: string) => string): void {
  const { ctx, bbox } = plot;
  const pixel = uPlot.pxRatio;
  const [outage, maintenance] = [color('bad-fill'), color('link')];
  ctx.save();
  for (const { kind, from, to } of shades) {
    const start = plot.valToPos(from, 'x', true);
    // A minute must be visible in a year, so it gets a minimum width and a stronger colour.
    const width = Math.max(2 * pixel, plot.valToPos(to, 'x', true) - start);
    ctx.globalAlpha = width < 8 * pixel ? 0.55 : 0.25;
    ctx.fillStyle = kind === 'maintenance' ? maintenance : outage;
    ctx.fillRect(Math.round(Math.min(start, bbox.left + bbox.width - width)), bbox.top, width, bbox.height);
  }
  ctx.globalAlpha = 1;
  for (const { tone, value } of limits) {
    ctx.fillStyle = color(`${tone}-fill`);
    const y = Math.round(plot.valToPos(value, 'y', true));
    for (let x = bbox.left; x < bbox.left + bbox.width; x += 10 * pixel) ctx.fillRect(x, y, 6 * pixel, pixel);
  }
  ctx.restore();
}
