/**
 * `/debug/pprof`: profiles of this agent, at the paths of Go programs, for `go tool pprof` and
 * `consul debug`. The contents are those of V8.
 */
import { withoutSecretParts } from "../../config/index.ts";
import { RollcallError } from "../../errors/index.ts";
import { operator } from "../permission.ts";
import { TOKEN_PARAMETERS } from "../query-options.ts";
import type { HttpRequest } from "../request.ts";
import { bytesBody, respond, textBody, type HttpResponse } from "../response.ts";
import { defineRoute } from "../route.ts";

/** The default duration of each kind of recording in seconds, as in Go. */
const DEFAULT_S = { profile: 30, trace: 1 } as const;
const BINARY = "application/octet-stream";
/** Flags whose values can be secrets. */
const SECRET_FLAGS = new Set(["encrypt", "hcl"]);

async function getProfile(request: HttpRequest): Promise<HttpResponse> {
  const { context, config, pathParameter: name, query } = request;
  if (context.permissions === undefined && !config.enableDebug) {
    throw new RollcallError("feature/disabled", "ACL support disabled");
  }
  const { profiles } = context.platform;
  const recordCpu = (defaultS: number) => {
    const seconds = Number(query.get("seconds"));
    return profiles.cpu((seconds > 0 ? seconds : defaultS) * 1000, request.signal);
  };
  switch (name) {
    case "profile": {
      const recorded = await recordCpu(DEFAULT_S.profile);
      const { encodeCpuProfile } = await import("../pprof.ts");
      return respond(bytesBody(encodeCpuProfile(recorded), BINARY));
    }
    case "trace":
      return respond(textBody(JSON.stringify(await recordCpu(DEFAULT_S.trace)), BINARY));
    case "heap": {
      const { encodeHeapProfile } = await import("../pprof.ts");
      return respond(bytesBody(encodeHeapProfile(await profiles.heap()), BINARY));
    }
    case "goroutine": {
      const { encodeResources } = await import("../pprof.ts");
      return respond(bytesBody(encodeResources(profiles.resources()), BINARY));
    }
    case "cmdline":
      return respond(textBody(withoutSecretFlags(profiles.commandLine).join("\0")));
    default:
      throw new RollcallError("request/not-found", "Unknown profile");
  }
}

/**
 * Hides the values of `-encrypt=KEY` and `-encrypt KEY`, and secrets for clouds in `-retry-join`.
 */
function withoutSecretFlags(words: readonly string[]): readonly string[] {
  const flagIn = (word = ""): readonly string[] => /^--?([a-z-]+)(=)?/.exec(word)?.slice(1) ?? [];
  return words.map((word, at) => {
    const [name = "", equals] = flagIn(word);
    if (SECRET_FLAGS.has(name)) return equals === undefined ? word : `-${name}=<hidden>`;
    const [before = "", hasValue] = flagIn(words[at - 1]);
    return SECRET_FLAGS.has(before) && hasValue === undefined
      ? "<hidden>"
      : withoutSecretParts(word);
  });
}

export const debugPprofRoutes = [
  defineRoute("/debug/pprof/:profile", "Agent", {
    scope: "cluster",
    isVital: true,
    GET: {
      summary: "Get a profile of this agent for `go tool pprof`",
      description:
        "The available profiles are `profile` (running functions), `heap` (live allocations), `goroutine` (open sockets, timers and pending operations), `trace` (running functions over time, as a `.cpuprofile` for Chrome DevTools) and `cmdline` (the command line). Requires `enable_debug` if ACLs are disabled.",
      permission: operator("read"),
      query: {
        ...TOKEN_PARAMETERS,
        seconds: {
          description:
            "How long the agent records, in seconds. Default: 30 for `profile`, and 1 for `trace`.",
          type: "integer",
        },
      },
      responses: {
        200: { description: "The profile", contentType: BINARY },
        401: { description: "ACLs and `enable_debug` are both disabled" },
        404: { description: "Unknown profile" },
      },
      handle: getProfile,
    },
  }),
];
