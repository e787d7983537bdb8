/**
 * Runs Rollcall's own commands inside the demo's process. A process for each `rollcall run` would
 * double the number of processes, and need more memory than the apps do.
 */
import type { DemoContext, InnerCommandOptions } from "../../demo/index.ts";
import type { Host } from "../../platform/index.ts";
import type { CliHost } from "../base/command.ts";
import { parseCommandFlags } from "../base/flags.ts";
import { run } from "../run/run.ts";
import { secureAddService } from "../secure/add-service.ts";

const COMMANDS = { run, "secure add-service": secureAddService };

/** The argument for which bin/launch.cjs starts one of the shop's apps instead of Rollcall. */
const APP_ARGUMENT = "demo-app";

/** Returns the parts of the demo's context that come from the command line's process. */
export function innerCommandsOf(cli: CliHost): Pick<DemoContext, "appCommand" | "runCommand"> {
  return {
    appCommand: [...(cli.launcher ?? [cli.program]), APP_ARGUMENT],
    runCommand: async (name, argv, options) => {
      const command = COMMANDS[name];
      const line = parseCommandFlags(command.flags, argv);
      // The demo's own reads are visits, but those of a wrapper must draw arrows.
      const isVisit = command.readsForApp !== true;
      await command.run({ ...isolate(cli, options), ...line, argv, isVisit });
    },
  };
}

/** Returns a host that shares neither the terminal, the signals nor the variables of the demo. */
function isolate(cli: CliHost, { env, signal, log, onChild }: InnerCommandOptions): CliHost {
  // Variables such as CONSUL_HTTP_TOKEN and HTTP_PROXY are meant for the user's own cluster.
  const host: Host = Object.assign(Object.create(cli.platform.host), { env: () => undefined });

  return {
    ...cli,
    platform: { ...cli.platform, host },
    stdout() {},
    stderr(text) {
      if (/Warning|The app /.test(text)) log(text.trimEnd());
    },
    ignoreReader() {},
    onSignal(name, fire) {
      if (name === "SIGTERM" && signal.aborted) fire();
      else if (name === "SIGTERM") signal.addEventListener("abort", fire);
      return { [Symbol.dispose]: () => signal.removeEventListener("abort", fire) };
    },
    async startChild(request) {
      const child = await cli.startChild({
        ...request,
        // The user's options are for other programs, and can name modules that only those have.
        env: { NODE_OPTIONS: "", ...env, ...request.env },
        stdin: "none",
        output: "none",
      });
      onChild?.(child);
      return child;
    },
  };
}
