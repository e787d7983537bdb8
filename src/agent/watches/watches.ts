/**
 * Runs the `watches` of the configuration: calls a program or a URL after each change. As in
 * Consul, watches send their requests to the agent's HTTP API, with the ACL token of the watch.
 */
import type { Duplex } from "node:stream";
import { hideSecrets, withoutSecretParts, type RuntimeConfig } from "../../config/index.ts";
import { messageOf, RollcallError } from "../../errors/index.ts";
import { encodeKeyText } from "../../encoding/go/index.ts";
import { clientError, roundTrip, sendWithRedirects, showUrl } from "../../http-client/index.ts";
import {
  deadlineExceeded,
  deadlineSignal,
  shellCommand,
  type Logger,
  type Platform,
  type ProcessResult,
} from "../../platform/index.ts";
import { watchChanges, type WatchResponse, type WatchChange } from "./watch-changes.ts";
import {
  usesDeprecatedHandler,
  watchDefinition,
  type HookRequest,
  type WatchDefinition,
  type WatchHandler,
} from "./watch-definition.ts";
import type { WatchPlan } from "./watch-plan.ts";

export interface WatchesOptions {
  readonly platform: Platform;
  readonly logger: Logger;
  /** Opens a connection to the agent's HTTP API. */
  readonly connect: () => Duplex;
}

/** Maximum size of a handler's output in the log. The end is kept. */
const OUTPUT_MAX_BYTES = 4096;
const DEPRECATED_HANDLER =
  "The 'handler' field in watches has been deprecated and replaced with the 'args' field. See https://www.consul.io/docs/agent/watches.html";

/**
 * Parses all watches of a configuration.
 *
 * @throws {RollcallError} `config/invalid` for an invalid watch
 */
export const parseWatches = ({ watches }: RuntimeConfig): readonly WatchDefinition[] =>
  watches.map(watchDefinition);

export class Watches implements Disposable {
  readonly #options: WatchesOptions;
  /** The running watches. `json` is the entry of the configuration that defines each. */
  #running: readonly { readonly json: string; readonly stop: AbortController }[] = [];
  #isClosed = false;

  constructor(options: WatchesOptions) {
    this.#options = options;
  }

  /**
   * Starts new watches and stops removed ones. Unchanged watches continue, and do not call their
   * handler again. Does nothing after disposal, because a reload can still be running when the
   * agent stops.
   *
   * @throws {RollcallError} `config/invalid` for an invalid watch; nothing has changed then
   */
  update(config: RuntimeConfig): void {
    if (this.#isClosed) return;
    const { logger } = this.#options;
    const { watches } = config;
    const definitions = parseWatches(config);
    if (watches.some(usesDeprecatedHandler)) logger.warn(DEPRECATED_HANDLER);
    const removed = [...this.#running];
    this.#running = definitions.map((definition, i) => {
      const json = JSON.stringify(watches[i]);
      const unchangedIndex = removed.findIndex((watch) => watch.json === json);
      const [unchanged] = unchangedIndex < 0 ? [] : removed.splice(unchangedIndex, 1);
      if (unchanged !== undefined) return unchanged;
      const stop = new AbortController();
      void this.#run(definition, stop.signal);
      return { json, stop };
    });
    for (const { stop } of removed) stop.abort();
  }

  [Symbol.dispose](): void {
    this.#isClosed = true;
    for (const { stop } of this.#running) stop.abort();
  }

  async #run(definition: WatchDefinition, signal: AbortSignal): Promise<void> {
    const { type, plan, token, handler } = definition;
    const { platform, logger } = this.#options;
    const get = (path: string, query: WatchPlan["query"], until: AbortSignal) =>
      this.#get({ path, query, token }, until);
    const log = logger.named("watch.watch");
    try {
      for await (const change of watchChanges({
        clock: platform.clock,
        logger: log,
        type,
        plan,
        get,
        signal,
      })) {
        await this.#handle(handler, change, signal);
      }
    } catch (error) {
      if (signal.aborted) return;
      const stack = error instanceof Error ? error.stack : undefined;
      log.error("Watch ended", { type, error: messageOf(error), stack });
    }
  }

  async #get(
    { path, query, token }: Pick<WatchPlan, "path" | "query"> & { readonly token: string },
    signal: AbortSignal,
  ): Promise<WatchResponse> {
    const escaped = path.split("/").map(encodeURIComponent).join("/");
    const search = query.map((pair) => pair.map(encodeURIComponent).join("=")).join("&");
    const request = {
      method: "GET",
      target: search === "" ? escaped : `${escaped}?${search}`,
      headers: { host: "localhost", ...(token === "" ? {} : { "x-consul-token": token }) },
      body: "",
    };
    // The response needs no size limit here, because the agent limits its own responses.
    const chunks: Uint8Array[] = [];
    const onData = (bytes: Uint8Array): void => void chunks.push(bytes);
    const options = { signal, bodyMaxBytes: 0, followsRedirects: false, onData };
    const response = await roundTrip(this.#options.connect(), request, options).catch(
      (error: unknown) => {
        throw new RollcallError("net/dial", messageOf(error));
      },
    );
    const { statusCode: status, headers, bodyProblem } = response;
    if (bodyProblem !== undefined) throw new RollcallError("net/dial", bodyProblem);
    const index = headers["x-consul-index"];
    const isIndex = typeof index === "string" && /^\d{1,20}$/.test(index);
    const hash = headers["x-consul-contenthash"];
    return {
      status,
      body: Buffer.concat(chunks).toString(),
      index: isIndex ? BigInt(index) : 0n,
      ...(typeof hash === "string" ? { hash } : {}),
    };
  }

  async #handle(handler: WatchHandler, change: WatchChange, signal: AbortSignal): Promise<void> {
    if (handler.kind === "http") {
      await this.#call(handler.request, change, signal);
      return;
    }
    const { platform, logger } = this.#options;
    const result = await platform.processes.run({
      ...(handler.kind === "program"
        ? { argv: handler.argv }
        : shellCommand(platform.host, handler.text)),
      env: { CONSUL_INDEX: String(change.index) },
      stdin: encodeKeyText(`${change.json}\n`),
      outputMaxBytes: OUTPUT_MAX_BYTES,
      signal,
    });
    if (signal.aborted) return;
    const command = handler.kind === "program" ? handler.argv : handler.text;
    const fault = faultOf(result);
    const shownCommand = hideSecrets(command) as typeof command;
    if (fault !== undefined) {
      logger.error("Failed to run watch handler", { watch_handler: shownCommand, error: fault });
    }
    logger.debug("watch handler output", { watch_handler: shownCommand, output: outputOf(result) });
  }

  async #call(hook: HookRequest, { json, index }: WatchChange, stop: AbortSignal): Promise<void> {
    const { platform, logger } = this.#options;
    const { url, method, headers, timeoutMs, skipVerify } = hook;
    const watch = withoutSecretParts(showUrl(url));
    using deadline = deadlineSignal(platform.clock, timeoutMs, {
      signal: stop,
      timeoutError: deadlineExceeded,
    });
    const own = { "content-type": ["application/json"], "x-consul-index": [String(index)] };
    try {
      const { statusCode, statusText, body } = await sendWithRedirects(
        platform,
        {
          url,
          method,
          headers: { ...own, ...headers },
          host: headers["host"]?.[0],
          body: `${json}\n`,
        },
        {
          signal: deadline.signal,
          tls: { skipVerify },
          bodyMaxBytes: OUTPUT_MAX_BYTES,
          followsRedirects: false,
        },
      );
      const output = new TextDecoder().decode(body);
      const fields = { watch, status: `${statusCode} ${statusText}`, output };
      if (statusCode >= 200 && statusCode < 300) logger.trace("http watch handler output", fields);
      else logger.error("http watch handler failed with output", fields);
    } catch (error) {
      if (stop.aborted) return;
      const reason = clientError(method, watch, messageOf(error));
      logger.error("Failed to invoke http watch handler", { watch, error: reason });
    }
  }
}

function faultOf(result: ProcessResult): string | undefined {
  if (result.kind === "unstartable") return result.message;
  if (result.kind === "killed") return "signal: killed";
  return result.code === 0 ? undefined : `exit status ${result.code}`;
}

function outputOf(result: ProcessResult): string {
  if (result.kind === "unstartable") return "";
  const text = new TextDecoder().decode(result.output);
  const { outputTotalBytes } = result;
  if (outputTotalBytes <= OUTPUT_MAX_BYTES) return text;
  return `Captured ${OUTPUT_MAX_BYTES} of ${outputTotalBytes} bytes\n...\n${text}`;
}
