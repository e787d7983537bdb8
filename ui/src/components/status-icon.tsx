/** The icons of statuses. Each has its own outline, so that they differ without color. */
import type { JSX } from "preact";
import { STATUS_WORDS, STATUSES, type Status } from "../../../src/status/index.ts";

const SHAPES: Readonly<Record<Status, () => JSX.Element>> = {
  critical: () => (
    <>
      <path class="fill" d="M5 1h6l4 4v6l-4 4H5l-4-4V5z" />
      <path class="cut" d="m5.5 5.5 5 5m0-5-5 5" />
    </>
  ),
  warning: () => (
    <>
      <path class="fill" d="M8 1.2 15.4 14.6H.6z" />
      <path class="cut" d="M8 6v4.2M8 12.2v.4" />
    </>
  ),
  maintenance: () => (
    <>
      <circle class="line" cx="8" cy="8" r="6.2" />
      <path class="line" d="M6.2 5.5v5M9.8 5.5v5" />
    </>
  ),
  passing: () => <path class="line" d="m3 8.5 3.5 3.5L13 4.5" />,
  none: () => <circle class="line" stroke-dasharray="2.4 2.4" cx="8" cy="8" r="6" />,
};

/** @param label replaces the name of the status for screen readers; "" hides the icon from them */
export function StatusIcon({
  status,
  label,
}: {
  readonly status: Status;
  readonly label?: string;
}) {
  const text = label ?? STATUS_WORDS[status];
  const shape = SHAPES[status]();
  return text === "" ? (
    <svg class={`icon ${status}`} viewBox="0 0 16 16" aria-hidden="true">
      {shape}
    </svg>
  ) : (
    <svg class={`icon ${status}`} viewBox="0 0 16 16" role="img" aria-label={text}>
      {shape}
    </svg>
  );
}

/** The largest number of bars. More would be hard to tell apart. */
const BARS_MAX = 30;

/**
 * Returns the width that `InstanceStrip` needs at most. A bar with its gap has 6 pixels, and a
 * number has up to 40.
 */
export const stripWidthPx = ({ total, passing }: Readonly<Record<"total" | "passing", number>>) =>
  total > BARS_MAX ? 6 * Math.min(BARS_MAX, total - passing) + 40 : 6 * total;

/**
 * Shows one bar for each instance, worst first. A passing instance has a low bar, and a critical
 * one the full height.
 */
export function InstanceStrip({ counts }: { readonly counts: Readonly<Record<Status, number>> }) {
  const total = STATUSES.reduce((sum, status) => sum + counts[status], 0);
  const isLong = total > BARS_MAX;
  const shown = STATUSES.flatMap((status) => {
    const isHidden = isLong && (status === "passing" || status === "none");
    return Array<Status>(isHidden ? 0 : Math.min(counts[status], BARS_MAX)).fill(status);
  }).slice(0, BARS_MAX);
  const rest = total - shown.length;
  return (
    <span class="strip" aria-hidden="true">
      {shown.map((status, at) => (
        <i key={at} class={status} />
      ))}
      {rest > 0 && <small>{shown.length > 0 ? `+${rest}` : rest}</small>}
    </span>
  );
}
