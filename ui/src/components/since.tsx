/** The last column of lists with problems: how long a problem has lasted. */
import { wallMs } from "../browser.ts";
import { dayOf, duration, timeOfDay } from "./time.ts";

/**
 * Renders the cell that shows how long a problem has lasted.
 *
 * @param ms time at which it began; 0 if that is unknown
 */
export function Since({ ms }: { readonly ms: number }) {
  if (ms === 0) return null;
  return (
    <span role="cell" class="since" title={`since ${dayOf(ms)}, ${timeOfDay(ms)}`}>
      {duration(Math.max(0, wallMs() - ms))}
    </span>
  );
}
