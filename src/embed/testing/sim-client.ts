/** A client of `@rollcall/client` in a simulated network. */
import type { Runtime, Client } from "@rollcall/client";
import type { SimPlatform } from "../../platform/sim/index.ts";
import { platformRuntime } from "../platform-runtime.ts";
import type { VirtualTime } from "./virtual-time.ts";

/**
 * Returns a runtime that uses the simulated network, clock and random numbers.
 *
 * @param host the client's own address
 */
export function simRuntime({ clock, network, random }: SimPlatform, host: string): Runtime {
  return platformRuntime({ clock, network: network.at(host), random: random.fork("client") });
}

/**
 * Returns a client whose calls advance the clock until they settle. The locks, elections,
 * registrations and resolvers that it returns do the same.
 */
export function withVirtualTime(client: Client, time: VirtualTime): Client {
  const wrapResource = (value: unknown): unknown =>
    typeof value === "object" && value !== null ? wrapMethods(value, time, identity) : value;
  return wrapMethods(client, time, wrapResource);
}

const identity = (value: unknown): unknown => value;

/**
 * Returns a proxy whose asynchronous methods advance the clock until they settle.
 *
 * @param convertProperty converts the properties that are not methods
 */
function wrapMethods<T extends object>(
  target: T,
  time: VirtualTime,
  convertProperty: (value: unknown) => unknown,
): T {
  const call = (method: unknown, args: readonly unknown[]): unknown =>
    wrapResult(Reflect.apply(method as () => unknown, target, args), time);
  return new Proxy(target, {
    apply: (method, _, args) => call(method, args),
    get: (_, name) => {
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== "function") return convertProperty(value);
      return (...args: readonly unknown[]) => call(value, args);
    },
  });
}

function wrapResult(result: unknown, time: VirtualTime): unknown {
  if (result instanceof Promise) return time.until(result).then((value) => wrapResult(value, time));
  // A watch is nearly always waiting, so the clock would never stand still.
  if (!(result instanceof Object) || "staleMs" in result) return result;

  if (Symbol.asyncIterator in result && "next" in result) {
    return wrapGenerator(result as AsyncGenerator, time);
  }
  return Symbol.asyncDispose in result ? wrapMethods(result, time, identity) : result;
}

function wrapGenerator(
  generator: AsyncGenerator,
  time: VirtualTime,
): AsyncIterableIterator<unknown> {
  const step = async (work: Promise<IteratorResult<unknown, unknown>>) => {
    const result = await time.during(work);
    return { ...result, value: wrapResult(result.value, time) };
  };
  const iterator: AsyncIterableIterator<unknown> = {
    next: () => step(generator.next()),
    return: (value) => step(generator.return(value)),
    throw: (error) => step(generator.throw(error)),
    [Symbol.asyncIterator]: () => iterator,
  };
  return iterator;
}
