/**
 * Docker check: runs a command in a container. Exit codes have the same meaning as in a script
 * check.
 *
 * Uses the Docker Engine API: creates an exec, starts it, which returns the output, and inspects it
 * for the exit code. `Tty` at the start makes the Engine return the output without framing.
 */
import { messageOf } from "../errors/index.ts";
import { parseDialAddress, roundTrip, type HttpResponse } from "../http-client/index.ts";
import { dockerHostOf, type IpAddress, type SocketPath } from "../platform/index.ts";
import { startActiveCheck, timeoutMsOf } from "./active-check.ts";
import type { CheckContext, CheckResult, RunningCheck } from "./check-context.ts";
import { capturedTail, textOf } from "./output.ts";
import { statusOfExitCode } from "./script.ts";

/**
 * The time limit of a Docker check that sets none. Consul has no limit, and ours only prevents a
 * stuck check.
 */
const DEFAULT_DOCKER_TIMEOUT_MS = 300_000;
/** The size limit for Docker's responses other than the command's output. */
const RESPONSE_MAX_BYTES = 64 * 1024;

export function startDocker(context: CheckContext): RunningCheck {
  const { definition, logger, checkId } = context;
  const container = definition.DockerContainerID;

  async function run(signal: AbortSignal): Promise<CheckResult> {
    try {
      const result = await runExec(context, signal);
      logger.trace("Check output", { check: checkId, output: result.output });
      return result;
    } catch (error) {
      logger.debug("Check failed", { check: checkId, error: messageOf(error) });
      return { status: "critical", output: messageOf(error) };
    }
  }

  return startActiveCheck(context, {
    run,
    timeoutMs: timeoutMsOf(definition, DEFAULT_DOCKER_TIMEOUT_MS),
    timeoutOutput: `exec failed for container ${container}: context deadline exceeded`,
  });
}

/**
 * Runs the check's command in its container, through the exec API of Docker.
 *
 * @throws {Error} whose message is the check's output
 */
async function runExec(context: CheckContext, signal: AbortSignal): Promise<CheckResult> {
  const { DockerContainerID: container, ScriptArgs } = context.definition;
  const created = await callEngine(context, signal, {
    step: "create",
    path: `/containers/${encodeURIComponent(container.toWellFormed())}/exec`,
    body: {
      AttachStdin: false,
      AttachStdout: true,
      AttachStderr: true,
      Tty: false,
      Cmd: ScriptArgs ?? [],
    },
    notFound: `create exec failed for unknown container ${container}`,
  });
  const execId = parseField(created, "Id", "create", container);
  if (typeof execId !== "string") {
    throw new Error(`create exec response for container ${container} has no Id`);
  }
  const execPath = `/exec/${encodeURIComponent(execId)}`;
  const started = await callEngine(context, signal, {
    step: "start",
    path: `${execPath}/start`,
    body: { Detach: false, Tty: true },
    notFound: `start exec failed for container ${container}: invalid exec id ${execId}`,
  });
  const inspected = await callEngine(context, signal, {
    step: "inspect",
    path: `${execPath}/json`,
    notFound: `inspect exec failed for container ${container}: invalid exec id ${execId}`,
  });
  return {
    status: statusOfExitCode(parseField(inspected, "ExitCode", "inspect", container)),
    output: capturedTail(started.body, started.bodyTotalBytes),
  };
}

interface EngineCall {
  readonly step: "create" | "start" | "inspect";
  readonly path: string;
  /** Makes this a POST request. */
  readonly body?: object;
  /** The error for status 404. */
  readonly notFound: string;
}

/**
 * Sends one request to the Docker daemon and returns the response.
 *
 * @throws {Error} if there is no response or its status is not the expected one
 */
async function callEngine(
  { platform, definition: { DockerContainerID: container }, outputMaxBytes }: CheckContext,
  signal: AbortSignal,
  { step, path, body, notFound }: EngineCall,
): Promise<HttpResponse> {
  const json = body === undefined ? "" : JSON.stringify(body);
  const bodyHeaders = {
    "content-type": "application/json",
    "content-length": String(Buffer.byteLength(json)),
  };
  const request = {
    method: body === undefined ? "GET" : "POST",
    target: path,
    headers: { host: "docker", ...(body === undefined ? {} : bodyHeaders) },
    body: json,
  };
  const bodyMaxBytes = step === "start" ? outputMaxBytes : RESPONSE_MAX_BYTES;
  let response: HttpResponse;
  try {
    const daemon = daemonAddress(dockerHostOf(platform.host));
    const stream = await platform.network.connect(daemon, { signal });
    response = await roundTrip(stream, request, { signal, bodyMaxBytes, followsRedirects: false });
    if (response.bodyProblem !== undefined) throw new Error(response.bodyProblem);
  } catch (error) {
    const problem = signal.aborted ? "context deadline exceeded" : messageOf(error);
    throw new Error(`${step} exec failed for container ${container}: ${problem}`, { cause: error });
  }
  const { statusCode } = response;
  if (statusCode === (step === "create" ? 201 : 200)) return response;
  if (statusCode === 404) throw new Error(notFound);
  if (statusCode === 409) {
    throw new Error(`${step} exec failed since container ${container} is paused or stopped`);
  }
  const text = textOf(response.body);
  const details = step === "start" ? `body: ${text} err: <nil>` : text;
  throw new Error(
    `${step} exec failed for container ${container} with status ${statusCode}: ${details}`,
  );
}

/**
 * Parses the address of the Docker daemon.
 *
 * @throws {Error} unless `dockerHost` is `unix:///path`, `npipe:////./pipe/name` or
 *   `tcp://host:port`
 */
export function daemonAddress(dockerHost: string): IpAddress | SocketPath {
  const [, pipe] = /^npipe:\/\/(.+)$/.exec(dockerHost) ?? [];
  if (pipe !== undefined) return { path: pipe.replaceAll("/", "\\") };

  const [, protocol, rest = ""] = /^(unix|tcp|http):\/\/(.*)$/.exec(dockerHost) ?? [];
  if (protocol === "unix" && rest !== "") return { path: rest };
  if (protocol === undefined || protocol === "unix") {
    throw new Error(`unable to parse docker host \`${dockerHost}\``);
  }
  const parsed = parseDialAddress(rest.replace(/\/$/, ""));
  if (parsed.kind === "invalid") throw new Error(parsed.message);
  return parsed.address;
}

/**
 * Returns a field of the JSON object in a response of the Docker daemon.
 *
 * @throws {Error} if the body is not a JSON object
 */
function parseField(
  { body }: HttpResponse,
  name: string,
  step: EngineCall["step"],
  container: string,
): unknown {
  const problem = `${step} exec response for container ${container} cannot be parsed`;
  let value: unknown;
  try {
    value = JSON.parse(textOf(body));
  } catch (error) {
    throw new Error(`${problem}: ${messageOf(error)}`, { cause: error });
  }
  if (typeof value !== "object" || value === null) throw new Error(`${problem}: not an object`);
  return (value as Record<string, unknown>)[name];
}
