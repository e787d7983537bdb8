/** The command line. `main.ts` calls `runCli` with the process as its `CliHost`. */
export { runCli } from "./run-cli.ts";
export type { Child, ChildEnd, ChildRequest, CliHost } from "./base/command.ts";
