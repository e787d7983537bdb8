/**
 * Sends the agent's log to syslog (`enable_syslog`). Node has no Unix datagram sockets, so the log
 * is written to the standard input of the program `logger`, which runs as long as the agent.
 */
import { syslogFacility } from "../../config/index.ts";
import { invalidConfig } from "../../errors/index.ts";
import type { CliHost } from "../base/command.ts";
import { startProgram } from "../base/child-program.ts";

const SEVERITIES: Readonly<Record<string, number>> = {
  TRACE: 7,
  DEBUG: 6,
  INFO: 5,
  WARN: 4,
  ERROR: 3,
};
const NOTICE = 5;
/**
 * The size at which `logger` splits a line, instead of its default of 1 KiB. The log shortens each
 * value of a record, so records stay below this size, which still fits into a datagram.
 */
const ENTRY_MAX_BYTES = 128 * 1024;

export interface Syslog extends Disposable {
  write(record: string): void;
}

/**
 * Opens a log sink that writes to syslog.
 *
 * @throws {Error} if the facility is unknown or `logger` cannot be started
 */
export async function openSyslog(facility: string, host: CliHost): Promise<Syslog> {
  const code = syslogFacility(facility);
  if (code === undefined) {
    throw invalidConfig(`invalid syslog facility: ${facility}`);
  }
  const child = await startProgram(host, {
    argv: [
      "logger",
      "--prio-prefix",
      "--tag",
      "consul",
      `--id=${host.platform.host.pid}`,
      `--size=${ENTRY_MAX_BYTES}`,
    ],
    env: {},
    stdin: "open",
  });
  return {
    // Each line of a record becomes an entry in syslog, which has its own time and level.
    write: (record) =>
      child.write(
        record
          .replace(/^\S+ \[[A-Z]+\] +/, "")
          .replace(/^/gm, `<${8 * code + severityOf(record)}>`)
          .concat("\n"),
      ),
    [Symbol.dispose]: () => child.endInput(),
  };
}

/** Reads the level from the record, which is text or JSON. */
function severityOf(record: string): number {
  const [, text, json] = /\[([A-Z]+)\]|"@level":"(\w+)"/.exec(record) ?? [];
  return SEVERITIES[(text ?? json ?? "").toUpperCase()] ?? NOTICE;
}
