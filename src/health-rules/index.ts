/**
 * The rules that turn responses of the HTTP API into verdicts. The web UI and the command line
 * share them, so they run in browsers too.
 */
export * from "./datacenters.ts";
export * from "./instances.ts";
export * from "./member-faults.ts";
export * from "./servers.ts";
export * from "./services-overview.ts";
export * from "./similar-names.ts";
export * from "./status.ts";
export * from "./storage.ts";
