/**
 * Keeps a development server (`-dev`) apart from other servers. It has no Raft, so it stays a
 * leader beside them, and accepts writes that they never get. It has no cluster ID either, because
 * its client agents must accept it again after each restart.
 */
import type { RuntimeConfig } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import type { SerfMember } from "../../gossip/serf/index.ts";
import type { Tags } from "../../gossip/serf/wire/index.ts";
import { serverOf } from "../../rpc/wire/index.ts";
import type { JoiningMember } from "./pool-admission.ts";

export class DevServers {
  readonly #own: Pick<RuntimeConfig, "nodeName" | "server" | "devMode">;
  /** The names of the other live servers, with and without `-dev`. */
  readonly #live = { dev: new Set<string>(), durable: new Set<string>() };

  constructor(own: Pick<RuntimeConfig, "nodeName" | "server" | "devMode">) {
    this.#own = own;
  }

  /**
   * Updates the known servers after a change of another member.
   *
   * @returns whether `isForeign` has changed for a development server in the pool
   */
  memberChanged({ name, tags, status }: Pick<SerfMember, "name" | "tags" | "status">): boolean {
    const { dev, durable } = this.#live;
    const hadDurable = durable.size > 0;
    dev.delete(name);
    durable.delete(name);
    const kind = status === "alive" ? kindOf(tags) : undefined;
    if (kind !== undefined) this.#live[kind].add(name);

    const hasDurable = durable.size > 0;
    return dev.size > 0 && hasDurable !== hadDurable;
  }

  /**
   * Returns whether these are the tags of a development server that must get no requests. A client
   * agent can have admitted one while its own servers were down, or before it had joined them.
   */
  isForeign(tags: Tags): boolean {
    return this.#live.durable.size > 0 && kindOf(tags) === "dev";
  }

  /**
   * Checks one member, or the member list of a join.
   *
   * @throws {RollcallError} `gossip/refused`
   */
  admit(members: readonly JoiningMember[]): void {
    const { nodeName, server, devMode } = this.#own;
    const live = members.filter(({ state }) => state === "alive");
    const others = live.filter(({ name }) => name !== nodeName);
    if (server && devMode) {
      const other = others.find(({ tags }) => serverOf(tags)?.RollcallVersion !== undefined);
      if (other !== undefined) throw secondServerError(other.name);
      return;
    }

    // A list that also has a durable server comes from an agent of a real cluster. Refusing it
    // would keep others from joining through that agent. Its members are then checked one by one.
    const joining = others.find(({ tags }) => kindOf(tags) === "dev");
    if (joining === undefined || live.some(({ tags }) => kindOf(tags) === "durable")) return;
    if (server) throw secondServerError(joining.name);

    const known = [...this.#live.durable, ...this.#live.dev].find((name) => name !== joining.name);
    if (known === undefined) return;
    throw new RollcallError(
      "gossip/refused",
      `Member '${joining.name}' runs with -dev, but this agent already has another server, '${known}'. ` +
        `Stop the development server, or check its join addresses. To move this agent to it, run "rollcall leave" here, and start the agent again`,
    );
  }
}

/** Returns the kind of a server; undefined for a client agent. A server of Consul is `durable`. */
function kindOf(tags: Tags): "dev" | "durable" | undefined {
  const server = serverOf(tags);
  if (server === undefined) return undefined;
  // Among Rollcall's servers, only a development server lacks the feature of Raft pre-votes.
  const isDev = server.RollcallVersion !== undefined && server.Features["pv"] === undefined;
  return isDev ? "dev" : "durable";
}

const secondServerError = (name: string): RollcallError =>
  new RollcallError(
    "gossip/refused",
    `Member '${name}' is another server, but a -dev server must be the only server in its ` +
      'cluster. Start additional agents as clients with "-dev -server=false", or start ' +
      "all servers with -server instead of -dev",
  );
