/** The log of `rollcall forward` and `rollcall connect proxy`, on standard output. */
import { lineLogger, parseLogLevel, type Logger } from "../../platform/index.ts";
import { Failure, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";

export const logLevelFlag = flag(
  "text",
  "log-level",
  "Log level: trace, debug, info, warn or error. Default: info.",
);

/** @throws {Failure} if the log level is unknown */
export function createLogger(
  { platform, flags, stdout }: CommandContext,
  { name, isJson }: { readonly name: string; readonly isJson: boolean },
): Logger {
  const given = flags.text("log-level") || "info";
  const level = parseLogLevel(given);
  if (level === undefined) {
    throw new Failure(
      `Invalid log level: ${given}. Valid log levels are: [TRACE DEBUG INFO WARN ERR ERROR]`,
    );
  }
  return lineLogger({
    clock: platform.clock,
    level,
    json: isJson,
    write: (line) => stdout(`${line}\n`),
    zoneOffsetMinutes: (wallMs) => platform.host.zoneOffsetMinutes(wallMs),
  }).named(name);
}
