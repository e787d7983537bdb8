/**
 * The agent's own tokens. The configuration sets them, and `/v1/agent/token` replaces them until
 * the next reload. With `acl.enable_token_persistence` they stay in `acl-tokens.json`, which takes
 * precedence over the configuration.
 */
import { join } from "node:path";
import {
  createAuthorizer,
  parsePolicy,
  type PermissionSource,
  type ResolvedToken,
} from "../../acl/index.ts";
import { withTokens, type RuntimeConfig, type TokenSlots } from "../../config/index.ts";
import { invalidConfig, messageOf, RollcallError } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import { parseSecretFile, withChecksum, type Disk, type Logger } from "../../platform/index.ts";
import { ExpectedFile } from "./expected-file.ts";

type Slot = keyof TokenSlots;

/**
 * The names that Consul gives each token in its file. Since version 1.11, it has a second name for
 * the recovery token.
 */
const NAMES_IN_FILE = {
  default: ["default"],
  agent: ["agent"],
  agentRecovery: ["agent_master", "agent_recovery"],
  replication: ["replication"],
  configFileServiceRegistration: ["config_file_service_registration"],
  dns: ["dns"],
} as const satisfies Readonly<Record<Slot, readonly string[]>>;
const SLOTS = Object.keys(NAMES_IN_FILE) as Slot[];

export interface TokenFileOptions {
  readonly disk: Disk;
  readonly logger: Logger;
}

const fileOf = ({ acl, devMode, dataDir }: RuntimeConfig): string | undefined =>
  acl.enableTokenPersistence && !devMode && dataDir !== ""
    ? join(dataDir, "acl-tokens.json")
    : undefined;

/**
 * Returns the configuration with the tokens of the file, if there is one.
 *
 * @throws {RollcallError} `config/invalid` if the file was valid before, and is not now: its tokens
 *   may have replaced configured ones that allow more
 */
export async function withPersistedTokens(
  { disk, logger }: TokenFileOptions,
  config: RuntimeConfig,
): Promise<RuntimeConfig> {
  const file = fileOf(config);
  if (file === undefined) return config;
  const expected = new ExpectedFile(disk, config.dataDir, file);
  let fault: string | undefined;
  const persisted = await readTokens(disk, file).catch((error: unknown) => {
    fault = messageOf(error);
  });
  if (persisted === undefined) {
    if (await expected.hasExisted()) {
      throw invalidConfig(
        `unable to load persisted tokens from ${file}: ${fault ?? "the file is missing"}. To use the configured tokens, delete ` +
          `${expected.marker}. Then set the others again with "rollcall acl set-agent-token"`,
      );
    }
    if (fault !== undefined) logger.warn("unable to load persisted tokens", { file, error: fault });
    return config;
  }
  await expected.record(logger);
  const configured = config.acl.tokens;
  for (const slot of SLOTS) {
    const token = persisted[slot];
    if (token === undefined || configured[slot] === "" || configured[slot] === token) continue;
    const name = goQuote(NAMES_IN_FILE[slot][0]);
    logger.warn(
      `${name} token present in both the configuration and persisted token store, using the persisted token`,
    );
  }
  return withTokens(config, { ...configured, ...persisted });
}

/** Returns the configuration with a token that the API sets. `""` removes it. */
export async function withNewToken(
  { disk, logger }: TokenFileOptions,
  config: RuntimeConfig,
  slot: Slot,
  token: string,
): Promise<RuntimeConfig> {
  const file = fileOf(config);
  if (file !== undefined) {
    const expected = new ExpectedFile(disk, config.dataDir, file);
    const stored = await readTokens(disk, file).catch((error: unknown) => {
      if (error instanceof RollcallError) throw error;
    });
    // The tokens in use replace a file that was damaged or lost after the start.
    const known: Partial<TokenSlots> =
      stored ?? ((await expected.hasExisted()) ? config.acl.tokens : {});
    const persisted = { ...known, [slot]: token };
    const entries = SLOTS.map((one) => [NAMES_IN_FILE[one][0], persisted[one] ?? ""] as const);
    const content = Object.fromEntries(entries.filter(([, value]) => value !== ""));
    await disk.replace(file, withChecksum(JSON.stringify(content)), { mode: 0o600 });
    await expected.record(logger);
  }
  logger.info("Updated agent's ACL token", { token: NAMES_IN_FILE[slot][0] });
  return withTokens(config, { ...config.acl.tokens, [slot]: token });
}

/** Returns the tokens of the file that are not empty; undefined if it is missing. */
async function readTokens(disk: Disk, file: string): Promise<Partial<TokenSlots> | undefined> {
  const bytes = await disk.read(file);
  if (bytes === undefined) return undefined;
  const content = parseSecretFile(bytes) as Readonly<Record<string, unknown>>;
  const found: Partial<Record<Slot, string>> = {};
  for (const slot of SLOTS) {
    const values = NAMES_IN_FILE[slot].map((name) => content[name]);
    const token = values.find((value) => typeof value === "string" && value !== "");
    if (typeof token === "string") found[slot] = token;
  }
  return found;
}

/**
 * Accepts the agent's recovery token, which works without servers. It has write access to this
 * agent, and may read all nodes.
 */
export function withRecoveryToken(
  source: PermissionSource,
  config: () => RuntimeConfig,
): PermissionSource {
  const rules = parsePolicy(
    JSON.stringify({
      agent: { [config().nodeName]: { policy: "write" } },
      node_prefix: { "": { policy: "read" } },
    }),
  );
  const name = "agent-recovery-token";
  const authorizer = createAuthorizer([{ id: name, name, rules }], "deny");
  const recovery: ResolvedToken = { accessor: name, authorizer };
  return {
    recorder: source.recorder,
    resolve: (secret) =>
      secret !== "" && secret === config().tokens.agentRecovery ? recovery : source.resolve(secret),
  };
}
