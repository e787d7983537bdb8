/** Like `onThreads`, for a conversion of a stream, such as compression. */
import type { Clock } from "./platform.ts";

type Parts = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;

/**
 * Returns the output of a conversion that runs on other threads. A simulated clock stands still
 * while the reader waits only for those threads. It keeps running while the conversion waits for
 * input, because that input can need virtual time to arrive.
 */
export function convertOnThreads(
  clock: Clock | undefined,
  input: Parts,
  convert: (input: Parts) => AsyncIterable<Uint8Array>,
): AsyncIterable<Uint8Array> {
  if (clock?.stopDuring === undefined) return convert(input);
  const isAwaited = { input: false, output: false };
  let resume = (): void => {};
  const setAwaited = (side: keyof typeof isAwaited, value: boolean): void => {
    isAwaited[side] = value;
    resume();
    if (isAwaited.output && !isAwaited.input) {
      clock.stopDuring?.(new Promise<void>((resolve) => (resume = resolve)));
    }
  };
  async function* observe(side: keyof typeof isAwaited, parts: Parts): AsyncGenerator<Uint8Array> {
    try {
      setAwaited(side, true);
      for await (const part of parts) {
        setAwaited(side, false);
        yield part;
        setAwaited(side, true);
      }
    } finally {
      setAwaited(side, false);
    }
  }
  return observe("output", convert(observe("input", input)));
}
