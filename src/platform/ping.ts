/** Runs the system's `ping`, because sending ICMP directly requires privileges. */
import type { CommandLine, Platform } from "./platform.ts";

const TIMEOUT_MS = 3000;
const OUTPUT_MAX_BYTES = 4096;

interface PingCommand extends CommandLine {
  /** The exit code for a missing reply. Other codes above 0 are errors of `ping` itself. */
  readonly noReplyCode: number;
  /** Text that the output contains only after a reply from the target. */
  readonly replyMarker?: string;
}

function pingCommand(os: string, address: string): PingCommand {
  const isIpv6 = address.includes(":");

  if (os === "windows") {
    const argv = ["ping", "-n", "1", "-w", String(TIMEOUT_MS), address] as const;
    // With IPv4, the exit code is also 0 if a router replies that the target is unreachable.
    return { argv, noReplyCode: 1, replyMarker: isIpv6 ? "" : "TTL=" };
  }

  const once = ["-n", "-c", "1"];
  // On macOS, IPv6 has a separate tool, which has no flag for the timeout.
  if (os === "darwin" && isIpv6) return { argv: ["ping6", ...once, address], noReplyCode: 2 };
  if (os === "darwin" || os === "freebsd") {
    return { argv: ["ping", ...once, "-W", String(TIMEOUT_MS), address], noReplyCode: 2 };
  }
  return { argv: ["ping", ...once, "-W", String(TIMEOUT_MS / 1000), address], noReplyCode: 1 };
}

/**
 * Returns whether an IP address replies to one echo request.
 *
 * @returns undefined if `ping` is missing or fails for another reason
 */
export async function answersPing(
  { host, processes }: Pick<Platform, "host" | "processes">,
  address: string,
  signal: AbortSignal,
): Promise<boolean | undefined> {
  const { argv, noReplyCode, replyMarker = "" } = pingCommand(host.os, address);
  const result = await processes.run({ argv, outputMaxBytes: OUTPUT_MAX_BYTES, signal });

  if (result.kind !== "exit") return undefined;
  if (result.code === 0) return Buffer.from(result.output).includes(replyMarker);
  return result.code === noReplyCode ? false : undefined;
}
