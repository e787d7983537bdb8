/** `rollcall troubleshoot ports`: tells which TCP ports of a server accept connections. */
import { RollcallError } from "../../errors/index.ts";
import { deadlineSignal } from "../../platform/index.ts";
import { Failure, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";

/**
 * The ports that are tested by default: DNS, HTTP, HTTPS, gRPC, gRPC with TLS, LAN gossip, WAN
 * gossip, and RPC.
 */
const DEFAULT_PORTS = "8600,8500,8501,8502,8503,8301,8302,8300";
const TIMEOUT_MS = 5000;

export const troubleshootPorts: Command = {
  name: "troubleshoot ports",
  usage: `
Usage: rollcall troubleshoot ports [options]

  Checks which of a server's TCP ports accept connections from this machine.
  Gossip also uses UDP ports 8301 and 8302, which this command doesn't check.

      $ rollcall troubleshoot ports -host=10.0.0.9
      $ rollcall troubleshoot ports -host=10.0.0.9 -ports=8300,8301`,
  flags: [
    flag("text", "host", "Hostname or address. Default: the host in CONSUL_HTTP_ADDR."),
    flag("text", "ports", `Comma-separated list of ports. Default: ${DEFAULT_PORTS}.`),
  ],
  async run(context) {
    const { flags, platform, stdout } = context;
    const host = flags.text("host") || hostOf(platform.host.env("CONSUL_HTTP_ADDR") ?? "");
    if (host === "") {
      throw new Failure("-host is required. or set environment variable CONSUL_HTTP_ADDR");
    }
    const ports = (flags.text("ports") || DEFAULT_PORTS).split(",").map(parsePort);
    const lines = await Promise.all(
      ports.map(async (port) => {
        const isOpen = await acceptsConnections(context, host, port);
        const state = isOpen ? "open" : "closed, unreachable, or the connection timed out";
        return `TCP: Port ${port} on ${host} is ${state}.\n`;
      }),
    );
    stdout(lines.join(""));
    return 0;
  },
};

/** Returns the host of `host:port` or of a URL. */
function hostOf(address: string): string {
  const text = address.replace(/^\w+:\/\//, "").replace(/\/.*$/, "");
  return text.replace(/:\d*$/, "").replace(/^\[(.*)\]$/, "$1");
}

function parsePort(text: string): number {
  const port = Number(text);
  if (/^\d+$/.test(text) && port >= 1 && port <= 65_535) return port;
  throw new Failure(`Invalid port: ${text}`);
}

async function acceptsConnections(
  { platform }: CommandContext,
  host: string,
  port: number,
): Promise<boolean> {
  using deadline = deadlineSignal(platform.clock, TIMEOUT_MS, { countsPauses: true });
  try {
    const stream = await platform.network.connect({ host, port }, { signal: deadline.signal });
    stream.on("error", () => {}); // Irrelevant once connected.
    stream.destroy();
    return true;
  } catch (error) {
    if (deadline.signal.aborted || error instanceof RollcallError) return false;
    throw error;
  }
}
