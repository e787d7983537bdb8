/**
 * The open and pending connections of an upstream, by their instances. Without it, a connection
 * pool would keep writing to a former primary for as long as that server stays up.
 */
import type { Duplex } from "node:stream";
import { hostPort, resetConnection } from "../platform/index.ts";
import type { Instance } from "./instance.ts";

interface Link {
  readonly instance: Instance;
  stream?: Duplex;
}

export class InstanceConnections {
  readonly #links = new Set<Link>();
  readonly #onCutOff: (address: string) => void;

  /** @param onCutOff reports each address whose connections are closed */
  constructor(onCutOff: (address: string) => void) {
    this.#onCutOff = onCutOff;
  }

  /**
   * Tracks a connection from the start of its attempt until it is closed.
   *
   * @throws the error of the attempt, or if the instance was cut off meanwhile
   */
  async track(instance: Instance, attempt: Promise<Duplex>): Promise<Duplex> {
    const link: Link = { instance };
    const forget = (): void => void this.#links.delete(link);
    this.#links.add(link);
    attempt.catch(forget);

    link.stream = (await attempt).on("close", forget);
    if (this.#links.has(link)) return link.stream;
    link.stream.destroy();
    throw new Error("the instance has lost its tag");
  }

  instances(): ReadonlySet<Instance> {
    return new Set([...this.#links].map(({ instance }) => instance));
  }

  /** Resets the connections to `instances`, unless one of `listed` has the same address. */
  cutOff(instances: ReadonlySet<Instance>, listed: readonly Instance[]): void {
    if (instances.size === 0) return;
    const spared = new Set(listed.map(({ address }) => hostPort(address)));
    const addresses = new Set<string>();
    for (const link of this.#links) {
      const address = instances.has(link.instance) ? hostPort(link.instance.address) : undefined;
      if (address === undefined || spared.has(address)) continue;
      addresses.add(address);
      this.#links.delete(link);
      if (link.stream !== undefined) resetConnection(link.stream);
    }
    for (const address of addresses) this.#onCutOff(address);
  }
}
