/** Draws one lane for each instance. Problems and key changes link to the changes at their time. */
import type { StateChange } from "@rollcall/client";
import type { Status } from "../../../../src/status/index.ts";
import { authorName } from "../../changes/changes.ts";
import { duration, momentOf } from "../../components/time.ts";
import type { Lane, Period } from "./instance-lanes.ts";
import type { TimeAxis } from "./time-axis.ts";

const MARKS_MAX = 20;
/** A narrower bar is too small to click, and a flapping check would add hundreds of tab stops. */
const LINK_MIN_PERCENT = 5;
const WORDS: Partial<Record<Status, string>> = {
  critical: "Down",
  warning: "Warning",
  maintenance: "Maintenance",
  restarting: "Restarting",
};

interface LaneChartProps {
  readonly axis: TimeAxis;
  readonly lanes: readonly Lane[];
  /** The key changes, latest first. Only the latest one has a label. */
  readonly edits: readonly Readonly<{ atMs: number; change: StateChange }>[];
  readonly hrefAt: (atMs: number) => string;
}

export function LaneChart({ axis, lanes, edits, hrefAt }: LaneChartProps) {
  const hasUniqueIds = new Set(lanes.map(({ id }) => id)).size === lanes.length;
  const [latest] = edits;

  return (
    <div class="lane-chart">
      <div class="lane-axis" aria-hidden="true">
        {axis.ticks.map(({ x, label }) => (
          <i key={x} style={{ left: `${x}%` }}>
            <small>{label}</small>
          </i>
        ))}
        <small>Now</small>
      </div>
      <ul aria-label="Health by instance">
        {lanes.map(({ node, id, periods }, at) => (
          <li key={at}>
            <span class="truncate" title={`${id} on ${node}`}>
              {hasUniqueIds ? id : `${node} · ${id}`}
            </span>
            <div class="lane">
              {periods.map((period) => (
                <Bar key={period.toMs} {...{ axis, period, hrefAt }} />
              ))}
            </div>
          </li>
        ))}
      </ul>
      <div class="lane-marks">
        {edits.slice(0, MARKS_MAX).map(({ atMs }, at) => (
          <i key={at} style={{ left: `${axis.x(atMs)}%` }} />
        ))}
        {latest !== undefined && (
          <EditLabel
            change={latest.change}
            x={axis.x(latest.atMs)}
            href={hrefAt(latest.atMs + 1)}
          />
        )}
      </div>
    </div>
  );
}

function Bar({
  axis,
  period: { fromMs, toMs, status },
  hrefAt,
}: Pick<LaneChartProps, "axis" | "hrefAt"> & { readonly period: Period }) {
  const length = duration(Math.max(0, Math.min(toMs, axis.toMs) - fromMs));
  // A period that reaches the chart's left edge can have begun earlier.
  const text = `${WORDS[status] ?? "Healthy"} for ${fromMs > axis.fromMs ? "" : "at least "}${length}`;
  const title = `${text}, from ${momentOf(fromMs)}`;
  const percent = axis.x(toMs) - axis.x(fromMs);
  const style = { right: `${100 - axis.x(toMs)}%`, width: `${percent}%` };

  if (status === "passing" || percent < LINK_MIN_PERCENT) {
    return <span class={status} role="img" aria-label={title} {...{ style, title }} />;
  }
  return (
    <a class={status} href={hrefAt(fromMs)} aria-label={title} {...{ style, title }}>
      <span>{text}</span>
    </a>
  );
}

function EditLabel({
  change,
  x,
  href,
}: Readonly<{ change: StateChange; x: number; href: string }>) {
  const author = authorName(change);
  const side = x > 50 ? { right: `${100 - x}%` } : { left: `${x}%` };
  return (
    <a
      class="truncate"
      href={href}
      title={change.Name}
      style={{ ...side, maxWidth: `${Math.max(x, 100 - x)}%` }}
    >
      {/[^/]*\/?$/.exec(change.Name)?.[0]}{" "}
      <small>
        {change.Action}
        {author && ` by ${author}`}
      </small>
    </a>
  );
}
