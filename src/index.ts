/**
 * `import { startAgent } from "rollcall"`: runs an agent inside a Node program.
 *
 * @module rollcall
 */
import { startEmbedded, type AgentOptions, type EmbeddedAgent } from "./embed/index.ts";
import { nodePlatform } from "./platform/node/index.ts";

/** The package contains its own copy of the client, so its errors are those of this copy. */
export { ApiError, NoAnswerError } from "@rollcall/client";
export type { AgentOptions, EmbeddedAgent, EndReason, Settings } from "./embed/index.ts";
export { RollcallError, type ErrorCode } from "./errors/index.ts";

/**
 * Starts an agent in this process, by default a development agent.
 *
 *     const agent = await startAgent();
 *     await agent.client.kv.put("app/color", "green");
 *     await agent.close();
 *
 * @throws {RollcallError} with the `code` `config/invalid` if the settings are invalid, `net/bind`
 *   if a port is in use, and `disk/failed` if the data directory cannot be read or written
 */
export function startAgent(options?: AgentOptions): Promise<EmbeddedAgent> {
  return startEmbedded(nodePlatform(), options);
}
