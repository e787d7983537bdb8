/** Options that all components of the agent's registrations share. */
import type { RuntimeConfig } from "../../config/index.ts";
import type { Logger, Platform } from "../../platform/index.ts";
import type { NodeInfo } from "../identity/node-info.ts";
import type { LocalState, ServiceEntry } from "./local-state.ts";

export interface RegistrationContext {
  readonly platform: Platform;
  readonly logger: Logger;
  readonly state: LocalState;
  readonly node: () => NodeInfo;
  /** Returns the current configuration. A reload replaces it. */
  readonly config: () => Pick<
    RuntimeConfig,
    | "tokens"
    | "checkOutputMaxSizeBytes"
    | "checkUpdateIntervalMs"
    | "discardCheckOutput"
    | "enableLocalScriptChecks"
    | "enableRemoteScriptChecks"
    | "enableCentralServiceConfig"
    | "ports"
  >;
}

/** Returns the token for what the agent does on behalf of a service or check. */
export function tokenOf(
  { config }: { readonly config: () => Pick<RuntimeConfig, "tokens"> },
  { token, origin }: Pick<ServiceEntry, "token" | "origin">,
): string {
  if (token !== "") return token;
  const { tokens } = config();
  return origin === "config" ? tokens.configFileServiceRegistration : tokens.default;
}
