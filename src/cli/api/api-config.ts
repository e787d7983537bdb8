/**
 * Reads the address of the agent, TLS settings and headers. Flags (`base/client-flags.ts`) override
 * the environment, which overrides the defaults.
 */
import { invalidConfig, RollcallError } from "../../errors/index.ts";
import { parseBool, type Query } from "../../encoding/go/index.ts";
import { PEM_TEXT, readUserText } from "../../limits/index.ts";
import type { Disk, IpAddress, SocketPath, TlsContext, TlsOptions } from "../../platform/index.ts";
import type { CommandContext } from "../base/command.ts";
import { readTokenFile, TokenFile } from "./token-file.ts";

export interface ApiConfig {
  /** The agent's URL as error messages show it, such as `http://127.0.0.1:8500`. */
  readonly origin: string;
  /** Prefix of `/v1`: "", or a path without a trailing slash. */
  readonly pathPrefix: string;
  readonly remote: IpAddress | SocketPath;
  readonly tls: TlsOptions | undefined;
  /**
   * The certificates from the flags and environment variables. They are set even if the address
   * does not use TLS.
   */
  readonly certificates: TlsContext;
  readonly headers: Readonly<Record<string, string>>;
  /** The source of the token in `headers`, if that is a file. */
  readonly tokenFile?: TokenFile;
  /** Query parameters of every request, from `-datacenter`, `-namespace` and `-partition`. */
  readonly query: Query;
  /** Whether reads get the parameter `stale`, so that any server may answer them. */
  readonly stale: boolean;
  /** Whether requests are visits, unless they say otherwise. */
  readonly isVisit?: boolean;
}

const DEFAULT_ADDRESS = "127.0.0.1:8500";
const DEFAULT_PORTS = { http: 80, https: 443 } as const;

/**
 * Reads the settings for the connection to the agent from the flags and the environment.
 *
 * @param defaults the values of variables that are empty or not set
 * @param toleratesTokenFile whether a token file that is unreadable or invalid counts as empty
 * @throws {RollcallError} `config/invalid` or `disk/failed`
 */
export async function readApiConfig(
  context: CommandContext,
  defaults: Readonly<Record<string, string>> = {},
  { toleratesTokenFile = false } = {},
): Promise<ApiConfig> {
  const { flags, platform } = context;
  const env = (variable: string): string =>
    platform.host.env(variable) || (defaults[variable] ?? "");
  const setting = (flag: string, variable: string): string =>
    flags.has(flag) ? flags.text(flag) : env(variable);

  const credentials = await readCredentials(context, setting, toleratesTokenFile);
  const tls = await readTls(context, setting);
  const address = flags.text("http-addr") || env("CONSUL_HTTP_ADDR") || DEFAULT_ADDRESS;
  const ssl = readSwitch(context, "CONSUL_HTTP_SSL", false);
  const query = [
    ["dc", flags.text("datacenter")],
    ["ns", setting("namespace", "CONSUL_NAMESPACE")],
    ["partition", setting("partition", "CONSUL_PARTITION")],
  ] as const;
  return {
    ...parseApiAddress(address, { ssl, tls }),
    certificates: tls.context ?? {},
    ...credentials,
    ...(context.isVisit === true && { isVisit: true }),
    query: query.filter(([, value]) => value !== ""),
    stale: flags.bool("stale"),
  };
}

/**
 * Parses the address of the agent's HTTP API.
 *
 * @param ssl CONSUL_HTTP_SSL; overrides the scheme `http://`
 * @throws {RollcallError} `config/invalid`
 */
export function parseApiAddress(
  address: string,
  { ssl, tls }: { readonly ssl: boolean; readonly tls: TlsOptions },
): Pick<ApiConfig, "origin" | "pathPrefix" | "remote" | "tls"> {
  const at = address.indexOf("://");
  const givenScheme = at < 0 ? "http" : address.slice(0, at);
  const rest = at < 0 ? address : address.slice(at + 3);
  if (givenScheme === "unix") {
    return {
      origin: "http://localhost",
      pathPrefix: "",
      remote: { path: rest },
      tls: undefined,
    };
  }
  if (givenScheme !== "http" && givenScheme !== "https") {
    throw invalidConfig(`Unknown protocol scheme: ${givenScheme}`);
  }
  const scheme = ssl ? "https" : givenScheme;
  const [, hostPort = "", path = ""] = /^([^/]*)(\/.*)?$/s.exec(rest) ?? [];
  const [, bracketed, plain = "", digits] =
    /^(?:\[([^\]]*)\]|([^:]*))(?::(\d*))?$/s.exec(hostPort) ?? [];
  // As in Go, `:8500` is a port of the local host.
  const host = bracketed ?? (plain === "" && (digits ?? "") !== "" ? "127.0.0.1" : plain);
  const port = digits === undefined || digits === "" ? DEFAULT_PORTS[scheme] : Number(digits);
  if (host === "" || port > 65_535) {
    throw invalidConfig(`invalid agent address: ${JSON.stringify(address)}`);
  }
  return {
    origin: `${scheme}://${hostPort}`,
    pathPrefix: path.replace(/\/+$/, ""),
    remote: { host, port },
    tls: scheme === "https" ? tls : undefined,
  };
}

type Setting = (flag: string, variable: string) => string;

async function readCredentials(
  context: CommandContext,
  setting: Setting,
  toleratesTokenFile: boolean,
): Promise<Pick<ApiConfig, "headers" | "tokenFile">> {
  const { flags } = context;
  const { disk, host } = context.platform;

  let token = setting("token", "CONSUL_HTTP_TOKEN") || (host.env("CONSUL_HTTP_TOKEN") ?? "");
  // Each of `-token` and `-token-file` overrides both environment variables.
  const tokenFile =
    flags.text("token") === ""
      ? setting("token-file", "CONSUL_HTTP_TOKEN_FILE")
      : flags.text("token-file");
  if (tokenFile !== "") {
    let reading = readTokenFile(disk, tokenFile);
    if (toleratesTokenFile) reading = reading.catch(() => "");
    token = (await prefixed(`Error loading token file ${tokenFile} : `, reading)) || token;
  }

  const headers: Record<string, string> = {};
  if (token !== "") headers["X-Consul-Token"] = token;
  const auth = host.env("CONSUL_HTTP_AUTH") ?? "";
  if (auth !== "") {
    const credentials = auth.includes(":") ? auth : `${auth}:`;
    headers["Authorization"] = `Basic ${Buffer.from(credentials, "utf8").toString("base64")}`;
  }
  for (const [name, value] of Object.entries(headers)) {
    if (/[^\t\x20-\x7e\x80-\xff]/.test(value)) {
      throw invalidConfig(`net/http: invalid header field value for key ${name}`);
    }
  }

  if (tokenFile === "") return { headers };
  return { headers, tokenFile: new TokenFile(context, tokenFile, token) };
}

async function readTls(context: CommandContext, setting: Setting): Promise<TlsOptions> {
  const { disk } = context.platform;
  const caFile = setting("ca-file", "CONSUL_CACERT");
  const caPath = setting("ca-path", "CONSUL_CAPATH");
  const certFile = setting("client-cert", "CONSUL_CLIENT_CERT");
  const keyFile = setting("client-key", "CONSUL_CLIENT_KEY");
  const serverName = setting("tls-server-name", "CONSUL_TLS_SERVER_NAME");
  const verify = readSwitch(context, "CONSUL_HTTP_SSL_VERIFY", true);
  if ((certFile === "") !== (keyFile === "")) {
    throw invalidConfig("both client cert and client key must be provided");
  }
  const read = (path: string): Promise<string> => readUserText(disk, path, PEM_TEXT);
  const certificates: TlsContext = {
    ...(caFile === "" && caPath === "" ? {} : { ca: await readAuthorities(caFile, caPath, disk) }),
    ...(certFile === ""
      ? {}
      : { cert: checkPem(await read(certFile)), key: checkPem(await read(keyFile)) }),
  };
  return {
    ...(serverName === "" ? {} : { serverName }),
    ...(verify ? {} : { skipVerify: true }),
    ...(Object.keys(certificates).length === 0 ? {} : { context: certificates }),
  };
}

/**
 * Returns the certificates of a file, or else of all files in a folder.
 *
 * @throws {RollcallError}
 */
export async function readAuthorities(file: string, folder: string, disk: Disk): Promise<string> {
  let paths = [file];
  if (file === "") {
    const entries = await disk.list(folder);
    if (entries === undefined) throw invalidConfig(`lstat ${folder}: no such file or directory`);
    const files = entries.filter(({ kind }) => kind === "file");
    paths = files.map(({ name }) => `${folder}/${name}`);
  }
  const texts: string[] = [];
  for (const path of paths) {
    const text = await prefixed("Error loading CA File: ", readUserText(disk, path, PEM_TEXT));
    if (!PEM.test(text)) {
      throw invalidConfig(`Error loading CA File: Couldn't parse PEM in: ${path}`);
    }
    texts.push(text);
  }
  return texts.join("\n");
}

const PEM = /-----BEGIN [A-Z ]+-----/;

function checkPem(text: string): string {
  if (PEM.test(text)) return text;
  throw invalidConfig("tls: failed to find any PEM data in certificate input");
}

async function prefixed<T>(prefix: string, work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    if (error instanceof RollcallError) throw invalidConfig(`${prefix}${error.message}`);
    throw error;
  }
}

/** Reports and ignores an invalid boolean. */
function readSwitch(context: CommandContext, variable: string, fallback: boolean): boolean {
  const text = context.platform.host.env(variable) ?? "";
  if (text === "") return fallback;
  const { value, error } = parseBool(text);
  if (error !== undefined) context.stderr(`could not parse ${variable}: ${error}\n`);
  return value ?? fallback;
}
