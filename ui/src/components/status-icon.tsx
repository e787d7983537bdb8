/** The icons of statuses. Each has its own outline, so that they differ without color. */
import type { JSX } from "preact";
import { STATUS_WORDS, STATUSES, type Status } from "../../../src/status/index.ts";

const SHAPES: Readonly<Record<Status, () => JSX.Element>> = {
  critical: () => (
    <>
      <path class="fill" d="M5.3 1.4h5.4l3.9 3.9v5.4l-3.9 3.9H5.3l-3.9-3.9V5.3z" />
      <path class="cut" d="m5.7 5.7 4.6 4.6m0-4.6-4.6 4.6" />
    </>
  ),
  warning: () => (
    <>
      <path class="fill" d="M8 1.8 14.8 13.8H1.2z" />
      <path class="cut" d="M8 6v3.2M8 11.8v.1" />
    </>
  ),
  maintenance: () => (
    <>
      <circle cx="8" cy="8" r="6.6" />
      <path d="M6.2 5.5v5M9.8 5.5v5" />
    </>
  ),
  restarting: () => <path d="M14 9.2a6.1 6.1 0 1 1-.8-4.4M13.8 1.6v3.6h-3.6" />,
  passing: () => (
    <>
      <circle cx="8" cy="8" r="6.6" />
      <path d="m5.3 8.2 1.9 1.9 3.5-4" />
    </>
  ),
  none: () => <circle stroke-dasharray="1.5 3.2" cx="8" cy="8" r="6" />,
};

export interface StatusIconProps {
  readonly status: Status;
  /** Replaces the name of the status for screen readers; "" hides the icon from them. */
  readonly label?: string;
  /** The position inside another SVG. */
  readonly x?: number;
  readonly y?: number;
}

export function StatusIcon({ status, label = STATUS_WORDS[status], ...position }: StatusIconProps) {
  const meaning =
    label === "" ? { "aria-hidden": true } : ({ role: "img", "aria-label": label } as const);
  return (
    <svg
      class={`icon status-icon ${status}`}
      viewBox="0 0 16 16"
      width="16"
      height="16"
      {...meaning}
      {...position}
    >
      {SHAPES[status]()}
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
