/** `rollcall version`. The output has Consul's format, since scripts parse it. */
import { BUILD_DATE, CONSUL_VERSION, VERSION } from "../model/index.ts";
import { Failure, type Command } from "./base/command.ts";
import { flag } from "./base/flags.ts";

/** Versions of Consul's agent protocol. */
const PROTOCOL = { default: 2, min: 2, max: 3 } as const;

export const version: Command = {
  name: "version",
  usage: `
Usage: rollcall version [options]

  Prints the Rollcall version and the Consul version that it reports. If the
  binary is invoked as "consul", the Consul version comes first.`,
  flags: [flag("text", "format", 'Output format: "pretty" or "json". Default: "pretty".')],
  run({ flags, stdout, isCalledAsConsul = false }) {
    const format = flags.has("format") ? flags.text("format") : "pretty";
    const print = FORMATS[format];
    if (print === undefined) throw new Failure(`Unknown format: ${format}`);
    stdout(`${print(isCalledAsConsul)}\n`);
    return Promise.resolve(0);
  },
};

const NAMES = [`Consul v${CONSUL_VERSION}`, `Rollcall v${VERSION}`];

const FORMATS: Readonly<Record<string, (isCalledAsConsul: boolean) => string>> = {
  pretty: (isCalledAsConsul) =>
    `${(isCalledAsConsul ? NAMES : NAMES.toReversed()).join("\n")}\nBuild Date ${BUILD_DATE}\n` +
    `Protocol ${PROTOCOL.default} spoken by default, understands ${PROTOCOL.min} to ${PROTOCOL.max} ` +
    `(agent will automatically use protocol >${PROTOCOL.default} when speaking to compatible agents)\n`,
  json: () => {
    const build = { Version: CONSUL_VERSION, Revision: "", Prerelease: "", BuildDate: BUILD_DATE };
    const RPC = { Default: PROTOCOL.default, Min: PROTOCOL.min, Max: PROTOCOL.max };
    return JSON.stringify({ ...build, RollcallVersion: VERSION, RPC }, null, 3);
  },
};
