/**
 * `rollcall login` and `rollcall logout`: exchange an identity for a token, and delete that token.
 */
import { readUserText } from "../../limits/index.ts";
import { jsonEncoder, map, omitEmpty, struct, text, type AclToken } from "../../model/index.ts";
import { makeParentDirectory, type Disk } from "../../platform/index.ts";
import { createApiClient, type ApiClient } from "../api/api-client.ts";
import { clientFlags, scopeFlags, serverFlags } from "../base/client-flags.ts";
import { Failure, prefixErrors, type Command, type CommandContext } from "../base/command.ts";
import { flag } from "../base/flags.ts";
import { DEFAULT_CALLBACK_ADDRESS, loginWithBrowser } from "./browser-login.ts";

const encodeLogin = jsonEncoder(
  struct("ACLLoginParams", {
    AuthMethod: text(),
    BearerToken: text(),
    Meta: omitEmpty(map(text())),
  }),
);

const REQUIRED = ["method", "token-sink-file"] as const;

function checkNoArguments(args: readonly string[]): void {
  if (args.length > 0) throw new Failure("Should have no non-flag arguments.");
}

export const login: Command = {
  name: "login",
  usage: `
Usage: rollcall login [options]

  Logs in through an auth method, exchanging your credentials for an ACL token,
  and writes the token's secret to a file, replacing any existing one. Use
  "rollcall logout" to delete the token.

      $ rollcall login -method=minikube -token-sink-file=token.txt \\
          -bearer-token-file=/run/secrets/kubernetes.io/serviceaccount/token
      $ rollcall members -token-file=token.txt

  Log in to an OIDC auth method in your browser:

      $ rollcall login -method=people -type=oidc -token-sink-file=token.txt`,
  flags: [
    ...clientFlags,
    ...serverFlags,
    ...scopeFlags,
    flag("text", "bearer-token-file", "File containing the credentials, such as a JWT.", {
      value: "file",
    }),
    flag("pairs", "meta", "Metadata for the token's description, as key=value. May be repeated."),
    flag("text", "method", "Unique name of the auth method, used when logging in."),
    flag(
      "text",
      "oidc-callback-listen-addr",
      "Callback address that the provider redirects your browser to. Default: " +
        `${DEFAULT_CALLBACK_ADDRESS}.`,
    ),
    flag("text", "token-sink-file", "File to write the new token's secret to.", { value: "file" }),
    flag("text", "type", "Auth method type. Values other than oidc are ignored."),
  ],
  async run(context) {
    const { args, flags, platform } = context;
    checkNoArguments(args);
    const missing = REQUIRED.find((name) => flags.text(name) === "");
    if (missing !== undefined) throw new Failure(`Missing required '-${missing}' flag`);
    const method = flags.text("method");
    const meta = Object.fromEntries(flags.pairs("meta"));
    const address = flags.text("oidc-callback-listen-addr") || DEFAULT_CALLBACK_ADDRESS;
    const isBrowserLogin = flags.text("type") === "oidc";
    const BearerToken = isBrowserLogin ? "" : await readBearerToken(context);
    using api = await createApiClient(context);
    const { SecretID } = isBrowserLogin
      ? await loginWithBrowser(context, api, { method, meta, address })
      : await sendLogin(api, { AuthMethod: method, BearerToken, Meta: meta });
    const sink = flags.text("token-sink-file");
    const writing = writeSecret(sink, SecretID, platform.disk);
    await prefixErrors("Error writing token to file sink", writing);
    return 0;
  },
};

/**
 * Reads the bearer token from the file that `-bearer-token-file` names.
 *
 * @throws {Failure} without a file, or if it is empty
 */
async function readBearerToken({ flags, platform }: CommandContext): Promise<string> {
  const file = flags.text("bearer-token-file");
  if (file === "") throw new Failure("Missing required '-bearer-token-file' flag");
  const token = (await readUserText(platform.disk, file)).trim();
  if (token === "") throw new Failure(`No bearer token found in ${file}`);
  return token;
}

function sendLogin(api: ApiClient, login: Parameters<typeof encodeLogin>[0]): Promise<AclToken> {
  const loggingIn = api.call("POST /v1/acl/login", { body: `${encodeLogin(login)}\n` });
  return prefixErrors("Error logging in", loggingIn);
}

/** Writes a secret to a file that only its owner can read. */
async function writeSecret(path: string, secret: string, disk: Disk): Promise<void> {
  await makeParentDirectory(disk, path);
  await disk.replace(path, Buffer.from(secret, "utf8"));
}

export const logout: Command = {
  name: "logout",
  usage: `
Usage: rollcall logout [options]

  Deletes your current token, which must have been created by "rollcall login".

      $ rollcall logout -token-file=token.txt`,
  flags: [...clientFlags, ...serverFlags],
  async run(context) {
    checkNoArguments(context.args);
    using api = await createApiClient(context);
    await prefixErrors("Error destroying token", api.call("POST /v1/acl/logout"));
    return 0;
  },
};
