/**
 * Decides how far the heap may grow between two full collections. v8-settings.ts applies the result
 * in each interval of a second.
 */

/** The CPU time within one interval above which the process counts as busy. */
export const BUSY_MS = 100;
/**
 * A busy heap may grow by this much between two full collections. With less load, it grows by a
 * part of it.
 */
const GROWTH_BYTES = 96 * 1024 * 1024;
/**
 * The share of a configured memory budget by which a busy heap may grow. The budget does not count
 * garbage, and `GROWTH_BYTES` alone is three quarters of a budget of 128 MB.
 */
const BUDGET_GROWTH_SHARE = 0.25;
/** The step to which that growth is rounded down, and its minimum. */
const BUDGET_STEP_PERCENT = 25;
/** The CPU time within one interval at which the heap may grow by all of `GROWTH_BYTES`. */
const FULL_LOAD_MS = 500;
/**
 * The step to which the heap's growth is rounded. It is coarse, so that V8's flag does not change
 * in every interval.
 */
const GROWTH_STEP_PERCENT = 50;
/**
 * How much the memory of buffers may grow, if that is more than doubling. V8 applies the growth
 * factor of the heap to buffers too.
 */
const BUFFER_GROWTH_BYTES = 512 * 1024 * 1024;
/** The size up to which the growth of an idle heap is left to V8, whose limit needs less memory. */
const SMALL_HEAP_BYTES = 64 * 1024 * 1024;
/**
 * The growth of such a heap in a client agent, which avoids a quarter of its full collections. A
 * server gained no CPU time from it.
 */
const CLIENT_GROWTH_PERCENT = 60;
/** The size above which an idle heap keeps its free pages, and may double. */
export const LARGE_HEAP_BYTES = 128 * 1024 * 1024;
/**
 * The heap and the buffers grow up to this part of the memory limit. The young generation and free
 * pages need the rest.
 */
const GROWTH_END_RATIO = 0.7;
/**
 * The least growth of the heap between two full collections. With less, the process would do little
 * else than collect garbage.
 */
const GROWTH_MIN_PERCENT = 10;
/**
 * A process saves up the seconds in which it is calm, and pays for each full collection and each
 * second of full load. While it has saved enough, its heap fills slowly, and gets only the least
 * growth. Under light churn, an agent would otherwise gather up to 35 MB of garbage over eight
 * minutes. The savings outlast a short burst, such as an election: V8 sets its limit at a
 * collection, so one that came early would raise the memory by 20 MB for many minutes.
 */
const CALM_SECONDS = { enough: 60, max: 240, price: 30 };
/**
 * The growth under a small CPU quota, however light the load is. A full collection needs the quota
 * of a whole second, and V8 would start one after each 4 to 14 MB. In 25 minutes, three servers had
 * 4 collections instead of 20.
 */
const SMALL_QUOTA_GROWTH_BYTES = 48 * 1024 * 1024;
/**
 * The largest such growth, as a multiple of the heap. V8 applies it to the size after the next
 * collection, and the heap of a starting agent is many times as large by then.
 */
const SMALL_QUOTA_FACTOR_MAX = 3;

/** The memory and the load of the process. */
export interface HeapState {
  readonly usedBytes: number;
  readonly bufferBytes: number;
  readonly limitBytes: number;
  /** The value of `limits.memory_max_bytes`; 0 or absent if it is not set. */
  readonly budgetBytes?: number;
  /** CPU time within the last interval. */
  readonly cpuMs: number;
  /** Whether a control group limits the process to a small part of a core. */
  readonly hasSmallQuota: boolean;
  /** Whether the process is a client agent that has never been under a lasting load. */
  readonly isLightClient?: boolean;
  /** The result of `calmSecondsAfter`; absent means 0. */
  readonly calmSeconds?: number;
}

/** Returns the saved calm seconds after one more interval. */
export function calmSecondsAfter(saved: number, cpuMs: number, wasCollected: boolean): number {
  const change = wasCollected || cpuMs >= FULL_LOAD_MS ? -CALM_SECONDS.price : 1;
  return Math.max(0, Math.min(saved + change, CALM_SECONDS.max));
}

/** Returns the growth until the next full collection; 0 leaves it to V8. */
export function growthPercentOf(state: HeapState): number {
  const { usedBytes, bufferBytes, limitBytes, cpuMs, hasSmallQuota } = state;
  const roomPercent = 100 * ((GROWTH_END_RATIO * limitBytes) / (usedBytes + bufferBytes) - 1);
  if (roomPercent < 100) return Math.max(GROWTH_MIN_PERCENT, Math.floor(roomPercent));

  const factorMax = Math.min(
    Math.ceil(BUFFER_GROWTH_BYTES / bufferBytes),
    Math.floor(roomPercent / 100),
  );
  if (usedBytes > LARGE_HEAP_BYTES || factorMax === 1) return 100;
  if (hasSmallQuota) {
    const factor = Math.ceil(SMALL_QUOTA_GROWTH_BYTES / usedBytes);
    return 100 * Math.min(factor, factorMax, SMALL_QUOTA_FACTOR_MAX);
  }

  if ((state.calmSeconds ?? 0) >= CALM_SECONDS.enough) return GROWTH_MIN_PERCENT;

  if (cpuMs <= BUSY_MS && usedBytes <= SMALL_HEAP_BYTES) {
    return state.isLightClient === true
      ? Math.min(CLIENT_GROWTH_PERCENT, budgetPercentOf(state))
      : 0;
  }
  const wantedPercent = (100 * GROWTH_BYTES * Math.min(1, cpuMs / FULL_LOAD_MS)) / usedBytes;
  const steps = Math.max(1, Math.round(wantedPercent / GROWTH_STEP_PERCENT));
  return Math.min(steps * GROWTH_STEP_PERCENT, 100 * factorMax, budgetPercentOf(state));
}

function budgetPercentOf({ budgetBytes = 0, usedBytes }: HeapState): number {
  if (budgetBytes === 0) return Infinity;

  const percent = (100 * BUDGET_GROWTH_SHARE * budgetBytes) / usedBytes;
  return BUDGET_STEP_PERCENT * Math.max(1, Math.floor(percent / BUDGET_STEP_PERCENT));
}
