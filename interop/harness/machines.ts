/**
 * Simulated machines: Linux network namespaces, connected by veth pairs to bridges in a further namespace, the switch.
 * The test's own network is connected too, so that tests reach the machines over HTTP. Needs root.
 */
import { run } from "./programs.ts";

const PREFIX = `rc${process.pid}`;
const SWITCH = `${PREFIX}-switch`;
const HOST_LINK = `${PREFIX}h`;

async function ip(...commands: readonly string[]): Promise<void> {
  const { code, stderr } = await run(["ip", "-batch", "-"], commands.join("\n"));
  if (code !== 0) throw new Error(`ip: ${stderr.trim()}`);
}
const netns = (name: string): string => `${PREFIX}-${name}`;
const linkOf = (name: string): string => `${PREFIX}${name}`;

/** Returns why this machine cannot create network namespaces; undefined if it can. */
export async function findNamespaceError(): Promise<string | undefined> {
  try {
    await ip(`netns add ${SWITCH}`, `netns delete ${SWITCH}`);
    return undefined;
  } catch (error) {
    return error instanceof Error ? error.message : String(error);
  }
}

export class Machines implements AsyncDisposable {
  readonly #addresses = new Map<string, string>();
  readonly #network: string;
  #lastHost = 1;

  private constructor(network: string) {
    this.#network = network;
  }

  /** @param network the first three numbers of all addresses. Test files run in parallel, so each uses another one. */
  static async create(names: readonly string[], network = "10.77.0"): Promise<Machines> {
    const machines = new Machines(network);
    await ip(
      `netns add ${SWITCH}`,
      `link add ${HOST_LINK} type veth peer name host netns ${SWITCH}`,
      `addr add ${network}.1/24 dev ${HOST_LINK}`,
      `link set ${HOST_LINK} up`,
      ...names.flatMap((name) => [
        `netns add ${netns(name)}`,
        `link add ${linkOf(name)} netns ${SWITCH} type veth peer name eth0 netns ${netns(name)}`,
      ]),
    );
    // Two bridges: machines on different ones cannot reach each other.
    await ipInside(SWITCH, [
      "link add main type bridge",
      "link add isolated type bridge",
      "link set main up",
      "link set isolated up",
      ...["host", ...names.map(linkOf)].flatMap((port) => [
        `link set ${port} master main`,
        `link set ${port} up`,
      ]),
    ]);
    for (const name of names) await ipInside(netns(name), ["link set lo up", "link set eth0 up"]);
    for (const name of names) await machines.changeAddress(name);
    return machines;
  }

  address(name: string): string {
    return this.#addresses.get(name) ?? "";
  }

  /** Gives a machine an address that has not been used before. */
  async changeAddress(name: string): Promise<void> {
    this.#lastHost += 1;
    const address = `${this.#network}.${this.#lastHost}`;
    const previous = this.#addresses.get(name);
    await ipInside(netns(name), [
      ...(previous === undefined ? [] : [`addr del ${previous}/24 dev eth0`]),
      `addr add ${address}/24 dev eth0`,
    ]);
    this.#addresses.set(name, address);
  }

  /** Partitions these machines from all others, until `heal`. */
  async isolate(names: readonly string[]): Promise<void> {
    await ipInside(
      SWITCH,
      names.map((name) => `link set ${linkOf(name)} master isolated`),
    );
  }

  async heal(names: readonly string[]): Promise<void> {
    await ipInside(
      SWITCH,
      names.map((name) => `link set ${linkOf(name)} master main`),
    );
  }

  /**
   * Drops all packets between one machine and the others until the result is disposed. Unlike after `isolate`, the test still reaches it.
   */
  async cutOff(name: string): Promise<AsyncDisposable> {
    const others = [...this.#addresses.keys()].filter((other) => other !== name);
    const forEachLink = async (commandFor: (address: string) => string): Promise<void> => {
      const commands = others.map((other) => commandFor(this.address(other)));
      await ipInside(netns(name), commands);
      for (const other of others) await ipInside(netns(other), [commandFor(this.address(name))]);
    };
    // No interface has this hardware address.
    await forEachLink(
      (to) => `neigh replace ${to} dev eth0 lladdr 02:00:00:00:00:00 nud permanent`,
    );
    return { [Symbol.asyncDispose]: () => forEachLink((to) => `neigh del ${to} dev eth0`) };
  }

  /** Returns the command to put before another one to run it on a machine. */
  commandPrefix(name: string): readonly string[] {
    return ["ip", "netns", "exec", netns(name)];
  }

  /** Returns the path of a machine's network namespace, which a container can join. */
  namespacePath(name: string): string {
    return `/run/netns/${netns(name)}`;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const names = [...this.#addresses.keys()].map(netns);
    await ip(...[...names, SWITCH].map((name) => `netns delete ${name}`));
  }
}

async function ipInside(namespace: string, commands: readonly string[]): Promise<void> {
  const { code, stderr } = await run(["ip", "-n", namespace, "-batch", "-"], commands.join("\n"));
  if (code !== 0) throw new Error(`ip -n ${namespace}: ${stderr.trim()}`);
}
