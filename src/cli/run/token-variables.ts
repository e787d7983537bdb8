/** Keeps the token of the operator's shell from an app that has a token of its own. */
import { resolve } from "node:path";
import type { ChildRequest, CommandContext } from "../base/command.ts";

/** The path of a descriptor, as from `<(…)`. A child process doesn't inherit it. */
const DESCRIPTOR = /^\/(dev\/(fd\/|stdin$)|proc\/self\/)/;

/** Returns the changes to the environment that leave a child process only the wrapper's token. */
export function tokenVariables({ flags, platform: { host } }: CommandContext): ChildRequest["env"] {
  const token = flags.text("token") || undefined;
  const isInherited = token === undefined && !flags.has("token-file");
  const file = isInherited ? host.env("CONSUL_HTTP_TOKEN_FILE") : flags.text("token-file");
  if (!file) {
    return { CONSUL_HTTP_TOKEN_FILE: undefined, ...(token && { CONSUL_HTTP_TOKEN: token }) };
  }

  // The app may change its directory before it reads the file.
  const path = DESCRIPTOR.test(file) ? undefined : resolve(host.workingDirectory(), file);
  return { CONSUL_HTTP_TOKEN: undefined, CONSUL_HTTP_TOKEN_FILE: path };
}
