/** `rollcall migrate compare`: asks Consul and a private copy of its data the same questions. */
import { isSupportedConsul } from "../../../model/index.ts";
import { ApiClient } from "../../api/api-client.ts";
import { readApiConfig } from "../../api/api-config.ts";
import { clientFlags } from "../../base/client-flags.ts";
import { checkFlagOrder, Failure, prefixErrors, type Command } from "../../base/command.ts";
import { flag } from "../../base/flags.ts";
import { versionIn } from "../read-cluster.ts";
import { readCallers, TOKEN_FILES } from "./callers.ts";
import { compareAll } from "./comparison.ts";
import { connectLiveAgent } from "./live-agent.ts";
import { formatCount, formatJson, formatText, Tally } from "./report.ts";

const DEFAULT_RATE = 20;

export const migrateCompare: Command = {
  name: "migrate compare",
  usage: `
Usage: rollcall migrate compare [options] [FILE_OR_DIRECTORY...]

  Sends the same read requests to a running Consul agent and to a private
  Rollcall copy of its data, then shows where the responses differ. It doesn't
  join the cluster, write any data or open any ports. Pass the agent's
  configuration files as arguments. If ACLs are enabled, use a management token.

  The exit code is 0 if all differences are documented, 2 if some aren't, and 1
  on error or if there was too little to compare.

      $ rollcall migrate compare /etc/consul.d`,
  flags: [
    ...clientFlags.filter(({ name }) => name !== "token-file"),
    {
      ...flag(
        "list",
        "token-file",
        "File containing an app's ACL token. Each HTTP request is also sent with this token. Can be repeated. Without -token, CONSUL_HTTP_TOKEN or CONSUL_HTTP_TOKEN_FILE, the first file is used as your own token.",
        { value: "file" },
      ),
      joins: TOKEN_FILES,
    },
    flag(
      "bool",
      "details",
      "Show an example of every difference, including documented ones. This adds names and values to the JSON.",
    ),
    flag(
      "text",
      "dns-addr",
      "The agent's DNS address as host:port, or none to skip DNS. Default: the agent's DNS port on the host of -http-addr.",
      { value: "address" },
    ),
    flag("text", "format", "Output format: pretty, or json for bug reports. Default: pretty."),
    flag(
      "int",
      "rate",
      `Maximum number of requests to Consul per second. Default: ${DEFAULT_RATE}.`,
    ),
  ],
  async run(context) {
    const { flags, platform } = context;
    checkFlagOrder(context.args);
    const format = flags.text("format") || "pretty";
    if (format !== "pretty" && format !== "json") throw new Failure(`Unknown format: ${format}`);
    const rate = flags.has("rate") ? flags.int("rate") : DEFAULT_RATE;
    if (rate < 1) throw new Failure("The -rate flag must be at least 1");

    const config = await prefixErrors("Error connecting to Consul agent", readApiConfig(context));
    const reading = readCallers(context, config.headers["X-Consul-Token"]);
    const callers = await prefixErrors("Error reading a token", reading);
    const headers = { ...config.headers, "X-Consul-Token": callers[0].secret };
    using api = new ApiClient({ ...config, headers }, platform, context.setAdvice);

    const live = await connectLiveAgent(context, api, config.remote, rate);
    if (!isSupportedConsul(versionIn(live.version))) {
      context.stderr(
        "Rollcall has Consul 1.16's API, so expect differences from older versions.\n",
      );
    }
    if (context.args.length === 0) {
      context.stderr(
        "No configuration files were given, so the agent's own DNS and HTTP settings may show up as differences.\n",
      );
    }

    const tally = new Tally();
    await prefixErrors("Error comparing", compareAll({ context, live, callers, tally }));

    const report = tally.toReport(live.version);
    context.stdout((format === "json" ? formatJson : formatText)(report, flags.bool("details")));
    if (report.Different > 0) return 2;

    const { compared, missed } = tally.ownReads;
    if (compared > missed) return 0;
    throw new Failure(
      `Too little was compared: ${formatCount(missed)} of ${formatCount(compared + missed)} reads failed or returned data newer than the snapshot. Fix any errors listed in the report, or try again with a higher -rate`,
    );
  },
};
