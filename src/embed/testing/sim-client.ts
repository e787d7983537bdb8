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
 * Returns a client whose calls advance the clock until they settle. The locks and registrations
 * that it returns do the same.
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
  return new Proxy(target, {
    get: (_, name) => {
      const value: unknown = Reflect.get(target, name, target);
      if (typeof value !== "function") return convertProperty(value);
      return (...args: readonly unknown[]) => {
        const result: unknown = Reflect.apply(value, target, args);
        return result instanceof Promise ? advanceUntil(result, time) : result;
      };
    },
  });
}

async function advanceUntil(work: Promise<unknown>, time: VirtualTime): Promise<unknown> {
  const value = await time.until(work);
  const isHandle = typeof value === "object" && value !== null && Symbol.asyncDispose in value;
  return isHandle ? wrapMethods(value, time, identity) : value;
}
