/** Members of a gossip pool, `serf agent` processes and Rollcall nodes, behind one interface. */
import { LAN_PROFILE, Keyring } from "../../../src/gossip/index.ts";
import { regexMatcher } from "../../../src/model/filter/index.ts";
import { noLogger } from "../../../src/platform/index.ts";
import { nodePlatform } from "../../../src/platform/node/index.ts";
import {
  startSerf,
  type Serf,
  type SerfEvent,
  type SerfOptions,
} from "../../../src/gossip/serf/index.ts";
import { eventually, Program, run, type CommandResult } from "../harness/index.ts";

const PORT = 7946;
const RPC_PORT = 7373;

export interface Member extends AsyncDisposable {
  readonly name: string;
  readonly address: string;
  /** Returns this member's list of all members: `status key=value …` by name. */
  members(): Promise<ReadonlyMap<string, string>>;
}

/** A `serf agent` process that logs at debug level. */
export class SerfAgent implements Member {
  readonly name: string;
  readonly address: string;
  readonly program: Program;

  constructor(name: string, address: string, flags: readonly string[]) {
    this.name = name;
    this.address = address;
    this.program = new Program([
      "serf",
      "agent",
      `-node=${name}`,
      `-bind=${address}:${PORT}`,
      `-rpc-addr=${address}:${RPC_PORT}`,
      "-log-level=debug",
      "-retry-interval=1s",
      ...flags,
    ]);
  }

  /** Runs `serf <command>` against the agent. Resolves also if the command fails. */
  command(command: string, ...args: readonly string[]): Promise<CommandResult> {
    return run(["serf", command, `-rpc-addr=${this.address}:${RPC_PORT}`, ...args]);
  }

  async members(): Promise<ReadonlyMap<string, string>> {
    const { stdout } = await this.command("members", "-format=json");
    const { members } = JSON.parse(stdout) as {
      readonly members: readonly {
        readonly name: string;
        readonly status: string;
        readonly tags: Readonly<Record<string, string>>;
      }[];
    };
    return new Map(members.map(({ name, status, tags }) => [name, formatMember(status, tags)]));
  }

  /** Resolves once the agent has logged `text`. */
  waitForLog(text: string): Promise<string> {
    return eventually(
      `${this.name} logs ${text}`,
      async () => this.program.output,
      (output) => output.includes(text),
    );
  }

  async waitUntilReady(): Promise<this> {
    await eventually(
      `${this.name} responds`,
      () => this.members(),
      (members) => members.has(this.name),
    );
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.program[Symbol.asyncDispose]();
  }
}

/**
 * A Rollcall node in this process, on real sockets. Disposing it stops it without a leave, like
 * `kill -9`.
 */
export class RollcallNode implements Member {
  readonly name: string;
  readonly address: string;
  readonly serf: Serf;
  readonly events: SerfEvent[];

  static async start(
    name: string,
    address: string,
    options: Partial<SerfOptions> = {},
  ): Promise<RollcallNode> {
    const events: SerfEvent[] = [];
    const serf = await startSerf({
      platform: nodePlatform(),
      logger: noLogger,
      name,
      bind: { host: address, port: PORT },
      protocol: 5,
      tags: {},
      profile: LAN_PROFILE,
      compilePattern: regexMatcher,
      listener: (event) => events.push(event),
      ...options,
    });
    return new RollcallNode(name, address, serf, events);
  }

  private constructor(name: string, address: string, serf: Serf, events: SerfEvent[]) {
    this.name = name;
    this.address = address;
    this.serf = serf;
    this.events = events;
  }

  async members(): Promise<ReadonlyMap<string, string>> {
    return new Map(
      this.serf.members().map(({ name, status, tags }) => [name, formatMember(status, tags)]),
    );
  }

  /** The user events that it received, as `name:payload`. */
  get userEvents(): readonly string[] {
    return this.events.flatMap((event) =>
      event.kind === "user" ? [`${event.name}:${Buffer.from(event.payload).toString()}`] : [],
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.serf[Symbol.asyncDispose]();
  }
}

/** Resolves once all `members` list these names with these states and tags. */
export async function waitForMembers(
  members: readonly Member[],
  expected: Readonly<Record<string, string>>,
): Promise<void> {
  for (const member of members) {
    await eventually(
      `${member.name} sees ${JSON.stringify(expected)}`,
      async () => Object.fromEntries(await member.members()),
      (seen) => Object.entries(expected).every(([name, state]) => seen[name] === state),
    );
  }
}

export function keyringOption(key: Uint8Array | undefined): { readonly keyring?: Keyring } {
  return key === undefined ? {} : { keyring: new Keyring([key]) };
}

function formatMember(status: string, tags: Readonly<Record<string, string>>): string {
  const pairs = Object.entries(tags)
    .map(([key, value]) => `${key}=${value}`)
    .toSorted();
  return [status, ...pairs].join(" ");
}
