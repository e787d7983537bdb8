/**
 * Handles requests that have a route, in Consul's order: parse the query string, reject blocked
 * endpoints, respond to OPTIONS and wrong methods, check writes against `allow_write_http_from`,
 * run the handler, write and log the response.
 */
import { describeDenial } from "../acl/index.ts";
import type { RuntimeConfig } from "../config/index.ts";
import { classifyError, messageOf, reasonOf, RollcallError } from "../errors/index.ts";
import {
  formatDuration,
  MILLISECOND,
  networkContains,
  parseCidr,
  parseIp,
  type Cidr,
} from "../encoding/go/index.ts";
import { LimitError, LimitLog, heapFull } from "../limits/index.ts";
import { hideUuids, oncePer } from "../model/index.ts";
import {
  clientMessageOf,
  hostPort,
  RepeatLimit,
  SerialQueue,
  type Instant,
  type Job,
  type Labels,
  type LogFields,
  type Logger,
} from "../platform/index.ts";
import { AbandonedWrites } from "./abandoned-writes.ts";
import { withAudit } from "./audit.ts";
import { BLOCKED_TEXT, isBlocked } from "./blocked-endpoints.ts";
import { BrowserRequests, hasSecretToken } from "./browser-requests.ts";
import type { Exchange } from "./connection/exchange.ts";
import { responseCounter, usageSinkOf, useOfRequest } from "./count-response.ts";
import type { HttpContext, AuditLog } from "./local-agent.ts";
import { requirePermission, withPermissionChecks } from "./permission.ts";
import {
  describeInvalidQuery,
  EMPTY_QUERY,
  parseQuery,
  SECRET_PARAMETER,
  type Query,
} from "./query-string.ts";
import { RepeatedWrites } from "./repeated-writes.ts";
import { refuseOtherScopes } from "./request-scope.ts";
import { HttpRequest } from "./request.ts";
import { EncodingCache, respond, respondEmpty, textBody, type HttpResponse } from "./response.ts";
import type { Operation, Route } from "./route.ts";
import { SharedWatches } from "./routes/watch-stream.ts";
import type { Target } from "./target.ts";
import { writeResponse, type ResponseOptions } from "./write-response.ts";

/** The parts of a request that log lines contain. */
interface LoggedRequest {
  readonly route: Route;
  readonly exchange: Exchange;
  readonly target: Target;
}

/**
 * The length to which a query string is cut for the log. Searching a megabyte of parameters for
 * tokens would take seconds.
 */
const LOGGED_QUERY_CHARS = 2048;
const SAFE_METHODS = new Set(["GET", "HEAD", "OPTIONS"]);

export class Dispatcher {
  readonly #context: HttpContext;
  readonly #logger: Logger;
  readonly #encodings: EncodingCache;
  readonly #denied: RepeatLimit;
  readonly #ignoredBodies: RepeatLimit;
  readonly #limitLog: LimitLog;
  readonly #watches: SharedWatches;
  readonly #largeEncodings = { priority: "bulk" as const, queue: new SerialQueue() };
  readonly #watchEncodings = { priority: "watch" as const, queue: new SerialQueue() };
  readonly #writes: AbandonedWrites;
  readonly #repeatedWrites = new RepeatedWrites();

  constructor(context: HttpContext) {
    this.#context = context;
    this.#writes = new AbandonedWrites(context);
    this.#watches = new SharedWatches(context.platform, context.memory);
    this.#logger = context.logger.named("http");
    this.#limitLog = new LimitLog({
      clock: context.platform.clock,
      logger: this.#logger,
      meter: context.meter,
    });
    this.#encodings = new EncodingCache(
      context.memory.cache("encodings", () => this.#encodings.clear()),
    );
    this.#denied = new RepeatLimit(context.platform.clock);
    this.#ignoredBodies = new RepeatLimit(context.platform.clock);
  }

  handle(route: Route, exchange: Exchange, target: Target): void {
    if (this.#context.platform.scheduler.mayStart("normal")) {
      void this.#run(route, exchange, target);
    } else this.#addJob(route, exchange, target);
  }

  #addJob(route: Route, exchange: Exchange, target: Target): void {
    const { scheduler } = this.#context.platform;
    const { prefix, priority = "normal" } = route;
    const { host } = exchange.peer;
    const run = (): void => void this.#run(route, exchange, target);
    const job: Job =
      priority === "normal" && isWatch(exchange, target)
        ? { priority: "watch", kind: "next queries", client: `${host} ${prefix}`, run }
        : { priority, kind: prefix, client: host, run };
    scheduler.add(job);
    exchange.onAborted(() => scheduler.delete(job));
  }

  /**
   * Handles a request and writes its response. It never rejects, because errors become responses
   * and log lines.
   */
  async #run(route: Route, exchange: Exchange, target: Target): Promise<void> {
    const settings = settingsOf(this.#context.config());
    const { recorder, platform } = this.#context;
    const usage = usageSinkOf(route, recorder);
    const startedAt = platform.clock.now();
    const parsed = parseQuery(target.rawQuery);
    const query = parsed ?? EMPTY_QUERY;
    const pretty = settings.alwaysPretty || query.has("pretty");
    const logged: LoggedRequest = { route, exchange, target };

    let response: HttpResponse;
    let request: HttpRequest | undefined;
    if (parsed === undefined) {
      const text = describeInvalidQuery(target.rawQuery);
      const refusal = text === "" ? respondEmpty(500) : respond(textBody(text), [], 400);
      response = this.#reject(refusal, logged, text || "Failed to decode query");
    } else {
      request = this.#createRequest(logged, settings, query);
      usage?.start((request.use = useOfRequest(route, request)));
      try {
        if (this.#context.memory.isHeapFull && !isVitalRequest(logged)) throw heapFull();
        request.reserveMemory(countHeadBytes(exchange));
        response = await (this.#context.audit === undefined
          ? this.#respond(route, settings, request, logged)
          : this.#respondAudited(this.#context.audit, settings, request, logged));
        if (request.denial !== "") this.#logDenied(logged, request.denial);
      } catch (error) {
        if (error instanceof RollcallError && error.code === "request/aborted") {
          responseCounter(recorder, route, exchange, request)(error.status, 0);
          if (request.use) usage?.end(request.use);
          exchange.destroy();
          return;
        }
        response = this.#errorResponse(error, logged, request.errorHeaders);
      } finally {
        request.releaseMemory();
      }
    }
    const use = request?.use;
    if (use && !response.stream) usage?.end(use, response.status === 403);

    // A streamed response is always counted, because it can last until a recording starts.
    const isCounted = recorder.isRecording || response.stream !== undefined;
    const options: ResponseOptions = {
      extraHeaders: settings.extraHeaders,
      pretty,
      negotiates: true,
      encodings: this.#encodings,
      encodeLarge: request && ((encoding, value) => request.encodeLarge(encoding, value)),
      count: isCounted ? responseCounter(recorder, route, exchange, request) : undefined,
    };
    try {
      const written = writeResponse(exchange, response, options);
      if (written !== undefined) await written;
    } catch (error) {
      await this.#handleWriteError(error, logged, options);
    }
    if (use && response.stream) usage?.end(use);

    this.#reportLatency(logged, startedAt);
  }

  #createRequest(
    { route, exchange, target }: LoggedRequest,
    settings: HttpSettings,
    query: Query,
  ): HttpRequest {
    return new HttpRequest(exchange, {
      context: SAFE_METHODS.has(exchange.method)
        ? this.#context
        : this.#writes.contextFor(exchange),
      config: settings.config,
      watches: this.#watches,
      largeEncodings: isWatch(exchange, target) ? this.#watchEncodings : this.#largeEncodings,
      path: target.path,
      pathParameter: target.path.slice(route.prefix.length),
      query,
    });
  }

  #reportLatency(logged: LoggedRequest, startedAt: Instant): void {
    const { meter, platform } = this.#context;
    const { clock } = platform;
    const labels = logged.route.metricLabels.get(logged.exchange.method);
    if (labels !== undefined) meter.sample("api.http", clock.now() - startedAt, labels);
    if (this.#logger.isDebugging()) {
      const latency = formatDuration((clock.now() - startedAt) * MILLISECOND);
      this.#logger.debug("Request finished", { ...logFields(logged), latency });
    }
  }

  async #handleWriteError(
    error: unknown,
    logged: LoggedRequest,
    options: ResponseOptions,
  ): Promise<void> {
    const code = error instanceof RollcallError ? error.code : undefined;
    // The response body is too large, or too many other large bodies are in memory. Nothing has
    // been written yet, so the client can still get an error response.
    if (error instanceof LimitError) {
      return writeResponse(logged.exchange, this.#errorResponse(error, logged, []), options);
    }
    // A bug: the handler returned a value that cannot be encoded, or an invalid header.
    if (code !== "request/aborted") this.#logError(logged, error);
    logged.exchange.destroy();
  }

  #respondAudited(
    audit: AuditLog,
    settings: HttpSettings,
    request: HttpRequest,
    logged: LoggedRequest,
  ): Promise<HttpResponse> {
    const isWrite = !SAFE_METHODS.has(logged.exchange.method);
    const { route } = logged;
    return withAudit({ audit, request, route, isWrite, described: describe(logged) }, () =>
      this.#respond(route, settings, request, logged),
    );
  }

  #respond(
    route: Route,
    settings: HttpSettings,
    request: HttpRequest,
    logged: LoggedRequest,
  ): HttpResponse | Promise<HttpResponse> {
    const { method, peer, headers } = logged.exchange;
    if (settings.isBlocked(request.path, request.query)) {
      return this.#reject(respond(textBody(BLOCKED_TEXT), [], 403), logged, BLOCKED_TEXT);
    }
    const operation = route.operations.get(method);
    if (operation === undefined) {
      const text = `method ${method} not allowed`;
      const response =
        route.otherMethods?.(method, request.path) ??
        (method === "OPTIONS"
          ? respondEmpty(200, ["Allow", route.allow])
          : respond(textBody(text), ["Allow", route.allow], 405));
      return response.status === 200 ? response : this.#reject(response, logged, text);
    }
    let refusal: RollcallError | undefined;
    if (!SAFE_METHODS.has(method)) {
      if (!settings.allowsWriteFrom(peer.host)) {
        throw new RollcallError("request/forbidden", "Access is restricted");
      }
      this.#repeatedWrites.admit(request.header("x-rollcall-write-id"));
      refusal = settings.browserRequests.checkWrite(method, headers);
    } else if (route.isPage !== true) refusal = settings.browserRequests.checkRead(headers);
    if (refusal !== undefined) {
      return hasSecretToken(request).then((isTrusted) => {
        if (!isTrusted) throw refusal;
        return this.#runOperation(operation, request);
      });
    }
    if (method === "GET" && Number(headers["content-length"] ?? 0) > 0) {
      this.#logIgnoredBody(logged);
    }
    return this.#runOperation(operation, request);
  }

  #runOperation(operation: Operation, request: HttpRequest): HttpResponse | Promise<HttpResponse> {
    refuseOtherScopes(request, operation);
    const { counter, permission } = operation;
    if (typeof permission === "function" && this.#context.permissions !== undefined) {
      return requirePermission(request, permission)
        .then(() => operation.handle(request))
        .then((response) => withPermissionChecks(request, permission, response));
    }
    return counter === undefined
      ? operation.handle(request)
      : this.#handleCounted(counter, operation, request);
  }

  async #handleCounted(
    counter: string,
    { handle }: Operation,
    request: HttpRequest,
  ): Promise<HttpResponse> {
    const { meter } = this.#context;
    const node: Labels = [["node", request.config.nodeName]];
    meter.count(`client.api.${counter}`, 1, node);
    try {
      const response = await handle(request);
      meter.count(`client.api.success.${counter}`, 1, node);
      return response;
    } catch (error) {
      meter.count(`client.rpc.error.${counter}`, 1, node);
      throw error;
    }
  }

  #errorResponse(error: unknown, logged: LoggedRequest, headers: readonly string[]): HttpResponse {
    this.#logError(logged, error);
    const status = error instanceof RollcallError ? error.status : 500;
    const text = clientMessageOf(error);
    return text === "" ? respondEmpty(status, headers) : respond(textBody(text), headers, status);
  }

  #reject(response: HttpResponse, logged: LoggedRequest, error: string): HttpResponse {
    this.#logger.error("Request error", { ...logFields(logged), error });
    return response;
  }

  /**
   * Logs the missing permission, for equal requests only once a minute: some clients retry forever.
   */
  #logDenied(logged: LoggedRequest, error: string): void {
    const { method, path } = describe(logged);
    const omitted = this.#denied.admit(method, path, error);
    if (omitted === undefined) return;
    const shown = withoutSecretIds(logged, error);
    const { missingPermission } = classifyError(shown);
    const denial = missingPermission && describeDenial(missingPermission);
    const fields = { ...logFields(logged), error: shown, ...denial, ...omitted };
    this.#logger.error("Request error", fields);
  }

  /**
   * Warns once a minute. A filter in the body has no effect, and the response does not show that.
   */
  #logIgnoredBody(logged: LoggedRequest): void {
    const omitted = this.#ignoredBodies.admit();
    if (omitted === undefined) return;
    this.#logger.warn("the body of a GET request is ignored: put its parameters into the URL", {
      ...logFields(logged),
      ...omitted,
    });
  }

  /** Logs unexpected errors with their stack. */
  #logError(logged: LoggedRequest, error: unknown): void {
    const text = messageOf(error);
    // Like a missing key, this is routine: `rollcall health` tries each service's name as a query.
    if (reasonOf(error) === "query-missing") return;

    if (error instanceof RollcallError && error.status === 403) {
      this.#logDenied(logged, text);
      return;
    }
    if (error instanceof LimitError) {
      this.#limitLog.report(error, logged.exchange.peer.host);
      return;
    }
    const isUnexpected = error instanceof Error && !(error instanceof RollcallError);
    const stack = isUnexpected && error.stack !== undefined ? { stack: error.stack } : {};
    // An error can quote an ID that is still valid, such as one sent to the wrong datacenter.
    const shown = withoutSecretIds(logged, text);
    this.#logger.error("Request error", { ...logFields(logged), error: shown, ...stack });
  }
}

const BLOCKING_QUERY = /(?:^|&)(?:index=[1-9]|hash=[^&])/;

/** Reports whether a request looks like a blocking query. Only its priority depends on this. */
const isWatch = ({ method }: Exchange, { rawQuery }: Target): boolean =>
  method === "GET" && BLOCKING_QUERY.test(rawQuery);

/** Reports whether an agent with a full heap accepts a request. */
const isVitalRequest = ({ route, exchange: { method }, target }: LoggedRequest): boolean =>
  method === "DELETE" ||
  route.priority === "liveness" ||
  route.isVital === true ||
  route.isVital?.(method, target.rawQuery) === true;

function countHeadBytes({ url, headers }: Exchange): number {
  let sizeBytes = url.length;
  for (const name in headers) sizeBytes += name.length + String(headers[name]).length;
  return sizeBytes;
}

const describe = ({ exchange, target }: LoggedRequest) => ({
  method: exchange.method,
  path: target.path,
  from: hostPort(exchange.peer),
});

/**
 * Matches the URLs of requests that can contain the ID of a session or a prepared query. These
 * include all requests that name a key, because semaphores name their keys after sessions.
 */
const SECRET_ID_URL = /\/(?:session|query|kv|txn|history|usage\/key|acl\/explain)(?:\/|$)/;

/** Returns a text about a request for the log, without the secret IDs that it may quote. */
const withoutSecretIds = ({ target }: LoggedRequest, text: string): string =>
  SECRET_ID_URL.test(target.path) ? hideUuids(text) : text;

function logFields(logged: LoggedRequest): LogFields {
  const { rawQuery } = logged.target;
  const { method, path, from } = describe(logged);
  const url =
    rawQuery === "" ? path : `${path}?${withoutTokens(rawQuery.slice(0, LOGGED_QUERY_CHARS))}`;
  return { method, url: withoutSecretIds(logged, url), from };
}

/**
 * Returns a query string for the log, with the values of tokens hidden. It also hides misspelled
 * parameters, such as `TOKEN` and `acl_token`, and those that cannot be decoded.
 */
function withoutTokens(rawQuery: string): string {
  const parts = rawQuery.split(/([&;])/).map((part) => {
    const [rawName = ""] = part.split("=", 1);
    const name = parseQuery(rawName)?.encode();
    const isShown = name !== undefined && !SECRET_PARAMETER.test(name);
    return isShown ? part : `${rawName}=<hidden>`;
  });
  return parts.join("");
}

/** The HTTP settings of a configuration, prepared once for all requests. */
interface HttpSettings {
  readonly config: RuntimeConfig;
  /**
   * Headers of every API response: `response_headers`, the default ACL policy, and one if addresses
   * are translated.
   */
  readonly extraHeaders: readonly string[];
  readonly alwaysPretty: boolean;
  readonly browserRequests: BrowserRequests;
  isBlocked(path: string, query: Query): boolean;
  allowsWriteFrom(host: string): boolean;
}

const settingsOf = oncePer(makeSettings);

function makeSettings(config: RuntimeConfig): HttpSettings {
  const { blockEndpoints, allowWriteHttpFrom, responseHeaders } = config.http;
  const networks = allowWriteHttpFrom
    .map(parseCidr)
    .filter((network): network is Cidr => network !== undefined);
  const extraHeaders = Object.entries(responseHeaders).flatMap(([name, value]) => [
    canonicalHeader(name),
    value,
  ]);
  extraHeaders.push("X-Consul-Default-Acl-Policy", config.acl.defaultPolicy);
  if (config.translateWanAddrs) extraHeaders.push("X-Consul-Translate-Addresses", "true");
  return {
    config,
    extraHeaders,
    alwaysPretty: config.devMode,
    browserRequests: new BrowserRequests(config),
    isBlocked: (path, query) => blockEndpoints.length > 0 && isBlocked(blockEndpoints, path, query),
    allowsWriteFrom(host) {
      if (allowWriteHttpFrom.length === 0) return true;
      const ip = parseIp(host);
      return ip !== undefined && networks.some((network) => networkContains(network, ip));
    },
  };
}

/** Returns Go's canonical form of a header name: `X-Consul-Index` for `x-consul-index`. */
function canonicalHeader(name: string): string {
  if (!/^[!#$%&'*+.^_`|~0-9a-z-]+$/i.test(name)) return name;
  return name.toLowerCase().replace(/(^|-)([a-z])/g, (_, dash: string, letter: string) => {
    return dash + letter.toUpperCase();
  });
}
