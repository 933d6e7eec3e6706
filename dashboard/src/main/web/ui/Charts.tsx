// The usage history of a service, a stack, a node or the cluster.
import "uplot/dist/uPlot.min.css";
import type { VNode } from "preact";
import { useEffect, useMemo, useRef, useState } from "preact/hooks";
import uPlot from "uplot";
import { useWatch } from "../api/hooks";
import type { Schema } from "../api/types";
import { bytes, clock, date, number } from "../text/format";
import { Warnings } from "./Action";
import { Card, Empty, Loaded } from "./Page";
import { Choices, useChoice } from "./Table";

type History = Schema["UsageHistory"];
type Measure = { [Name in keyof History]-?: History[Name] extends number[] ? Name : never }[keyof History];

interface Plot {
  title: string;
  lines: [Measure, string][];
  format(value: number): string;
  /** The axis reaches at least this far, so that noise stays flat. */
  floor: number;
  isBinary?: boolean;
}

const rate = (value: number): string => `${bytes(value)}/s`;
const PLOTS: Plot[] = [
  {
    title: "CPUs in use",
    lines: [["CPUs", ""]],
    format: (cpus) => number(Math.round(cpus * 1000) / 1000),
    floor: 0.01,
  },
  { title: "Memory", lines: [["MemoryBytes", ""]], format: bytes, floor: 2 ** 20, isBinary: true },
  {
    title: "Requests",
    lines: [
      ["Requests", "all"],
      ["Errors", "errors"],
    ],
    format: (n) => `${number(Math.round(n * 100) / 100)}/s`,
    floor: 1,
  },
  {
    title: "Network",
    lines: [
      ["ReceivedBytes", "in"],
      ["SentBytes", "out"],
    ],
    format: rate,
    floor: 1024,
    isBinary: true,
  },
  {
    title: "Disk",
    lines: [
      ["ReadBytes", "read"],
      ["WrittenBytes", "written"],
    ],
    format: rate,
    floor: 1024,
    isBinary: true,
  },
];
const RANGES: Record<string, string> = {
  "5 min": "5m",
  "15 min": "15m",
  "1 hour": "1h",
  "6 hours": "6h",
  "1 day": "24h",
  "1 week": "168h",
  "5 weeks": "840h",
};
const RANGE_NAMES = Object.keys(RANGES);
const DEFAULT_RANGE = "15 min";
/** These colours read well in both themes. The second line is dashed as well. */
const STROKES = ["#6b77ee", "#d9782d"];
const AXIS = { stroke: "#7d8494", font: "11px system-ui", ticks: { show: false }, gap: 4 };
const HEIGHT = 116;

export function Charts({
  of,
  limit,
}: {
  of: { service?: string; stack?: string; node?: string };
  limit?: number;
}): VNode {
  const range = RANGES[useChoice("range", RANGE_NAMES, DEFAULT_RANGE)];
  const live = useWatch("/skein/v1/usage", { ...of, range }, { everySeconds: 10 });
  return (
    <Card
      title="Usage"
      aside={<Choices name="range" label="Time range" choices={RANGE_NAMES} preset={DEFAULT_RANGE} />}
    >
      <Loaded live={live} isPart>
        {(history) => {
          const plots = PLOTS.filter(({ lines }) => lines.some(([measure]) => history[measure].length > 0));
          return (
            <>
              <Warnings texts={history.Warning ? [history.Warning] : []} />
              {plots.length === 0 && <Empty>No data in this time range. Usage is recorded every 10 seconds.</Empty>}
              <div class="charts">
                {plots.slice(0, limit).map((plot) => (
                  <Chart key={plot.title} plot={plot} history={history} />
                ))}
              </div>
            </>
          );
        }}
      </Loaded>
    </Card>
  );
}

function Chart({ plot, history }: { plot: Plot; history: History }): VNode {
  const host = useRef<HTMLDivElement>(null);
  const chart = useRef<uPlot>(null);
  const [pointed, setPointed] = useState<number | null>(null);
  const data = useMemo((): uPlot.AlignedData => {
    const start = Date.parse(history.Start ?? "") / 1000;
    const times = Array.from({ length: history.Steps }, (_, step) => start + (step + 0.5) * history.StepSeconds);
    const measured = (value = -1): number | null => (value < 0 ? null : value);
    return [times, ...plot.lines.map(([measure]) => times.map((_, step) => measured(history[measure][step])))];
  }, [history, plot]);
  useEffect(() => {
    const element = host.current;
    if (element === null) return;
    const made = new uPlot(optionsOf(plot, element.clientWidth, setPointed), undefined, element);
    const resizer = new ResizeObserver(() => made.setSize({ width: element.clientWidth, height: HEIGHT }));
    resizer.observe(element);
    chart.current = made;
    return () => {
      resizer.disconnect();
      made.destroy();
    };
  }, [plot]);
  useEffect(() => chart.current?.setData(data), [data]);
  const summaryOf = (measure: Measure) => history.Summaries.find(({ Measure }) => Measure === measure);
  const text = (value?: number | null): string => (value == null || value < 0 ? "–" : plot.format(value));
  const time = pointed === null ? undefined : data[0][pointed];
  const first = summaryOf(plot.lines[0]?.[0] ?? "CPUs");
  return (
    <figure>
      <figcaption>
        <span>{plot.title}</span>
        {plot.lines.map(([measure, label], line) => (
          <span key={measure} class={label && `key key-${line}`}>
            <b>{text(pointed === null ? summaryOf(measure)?.Now : data[line + 1]?.[pointed])}</b> {label}
          </span>
        ))}
        <small>
          {time
            ? `${date(time * 1000)} ${clock(time * 1000)}`
            : `Average ${text(first?.Average)}, peak ${text(first?.Peak)}`}
        </small>
      </figcaption>
      <div ref={host} aria-hidden="true" />
    </figure>
  );
}

function optionsOf(plot: Plot, width: number, onPoint: (step: number | null) => void): uPlot.Options {
  // The axis has a line at its top and one halfway, both at round values.
  const top = (max: number): number => {
    const least = Math.max(max || 0, plot.floor);
    if (plot.isBinary) return 2 ** Math.ceil(Math.log2(least));
    const power = 10 ** Math.floor(Math.log10(least));
    return power * ([1, 2, 4, 6, 8].find((factor) => factor * power >= least) ?? 10);
  };
  const tick = (seconds: number, stepSeconds: number): string =>
    stepSeconds >= 86400 ? date(seconds * 1000).slice(5) : clock(seconds * 1000).slice(0, 5);
  return {
    width,
    height: HEIGHT,
    padding: [8, 14, 0, 0],
    legend: { show: false },
    cursor: { y: false, drag: { x: false } },
    scales: { y: { range: (_chart, _min, max) => [0, top(max)] } },
    axes: [
      {
        ...AXIS,
        size: 20,
        // The shortest range gets a tick for each minute.
        space: (_chart, _axis, from, to, pixels) => (to - from < 600 ? Math.max(40, pixels / 6) : 70),
        grid: { show: false },
        values: (_chart, times, _axis, _space, step) => times.map((time) => tick(time, step)),
      },
      {
        ...AXIS,
        size: 60,
        grid: { stroke: "#80808026", width: 1 },
        splits: (_chart, _axis, _min, max) => [0, max / 2, max],
        values: (_chart, values) => values.map((value) => (value ? plot.format(value) : "0")),
      },
    ],
    series: [
      {},
      ...plot.lines.map(
        (_, line): uPlot.Series => ({
          stroke: STROKES[line],
          fill: line ? undefined : `${STROKES[0]}1f`,
          dash: line ? [4 * devicePixelRatio, 3 * devicePixelRatio] : [],
          width: 1.5,
          points: {
            show: false,
            size: 4,
            fill: STROKES[line],
            filter: (chart, series) => loneSteps(chart.data[series] ?? []),
          },
        }),
      ),
    ],
    hooks: { setCursor: [(chart) => onPoint(chart.cursor.idx ?? null)] },
  };
}

/** A value between two gaps has no line, so it gets a dot. */
function loneSteps(values: ArrayLike<number | null | undefined>): number[] {
  const has = (step: number): boolean => values[step] != null;
  return Array.from(values, (_, step) => step).filter((step) => has(step) && !has(step - 1) && !has(step + 1));
}
