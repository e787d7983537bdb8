/** The options with which a command or a program starts an agent. */
import type { LoadedConfig, ReceivedSettings } from "../../config/index.ts";
import type { HttpContext } from "../../http/index.ts";
import type { LineLogger, Logger, Platform } from "../../platform/index.ts";
import type { ServerRules } from "../../server/index.ts";

export interface StartAgentOptions {
  readonly platform: Platform;
  /**
   * The agent's logger. If it has `setLevel`, a reload sets its level. If it has `subscribe`,
   * `/v1/agent/monitor` returns its lines.
   */
  readonly logger: Logger & Partial<Pick<LineLogger, "setLevel" | "subscribe">>;
  readonly loaded: LoadedConfig;
  /**
   * Reads the configuration again for a reload.
   *
   * @param received settings from the servers, to be passed to `loadConfig`
   */
  readonly readConfig: (received?: ReceivedSettings) => Promise<LoadedConfig>;
  /** Called after the agent has left because of a request to its HTTP API. */
  readonly onLeave: () => void;
  /** Called when the agent cannot continue. The caller should dispose of it. */
  readonly onFailure: (message: string) => void;
  /** Called if the start has to wait until a server responds, possibly for long. */
  readonly onWaiting?: () => void;
  /** Reads the files of the web UI. Without this function, there is no web UI. */
  readonly readWebUi?: HttpContext["readWebUi"];
  /** Overrides rules of the server, for tests and `migrate compare`. */
  readonly serverRules?: Partial<ServerRules> | undefined;
}
