/**
 * Serves the web UI below `ui_content_path`: the built files of ui/, or those of `ui_dir`. Every
 * path without a file returns the start page, because the UI has its own routes.
 */
import { gunzipSync } from "node:zlib";
import type { RuntimeConfig } from "../config/index.ts";
import { CONSUL_VERSION, VERSION } from "../model/index.ts";
import type { HttpContext } from "./local-agent.ts";
import type { HttpRequest } from "./request.ts";
import {
  bytesBody,
  GZIP,
  respond,
  respondEmpty,
  textBody,
  type Body,
  type HttpResponse,
} from "./response.ts";
import { defineRoute, type Route } from "./route.ts";
import { missingPath, redirectResponse } from "./target.ts";

const START_PAGE = "index.html";
/** The folder into which Vite puts the files that have a hash of their content in their name. */
const HASHED_FILES = "assets/";
/**
 * The start page contains this element. The agent fills it in, and adds the `<base>` of all
 * relative URLs.
 */
const SETTINGS_ELEMENT = '<meta name="rollcall" content="{}">';

const SECURITY_HEADERS: readonly string[] = [
  "Content-Security-Policy",
  "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'self'; " +
    "font-src 'self'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  "Referrer-Policy",
  "no-referrer",
  "X-Content-Type-Options",
  "nosniff",
];
const REVALIDATE = ["Cache-Control", "no-cache"];
const IMMUTABLE = ["Cache-Control", "public, max-age=31536000, immutable"];

const CONTENT_TYPES: Readonly<Record<string, string>> = {
  css: "text/css; charset=utf-8",
  gif: "image/gif",
  html: "text/html; charset=utf-8",
  ico: "image/x-icon",
  jpg: "image/jpeg",
  js: "text/javascript; charset=utf-8",
  json: "application/json",
  map: "application/json",
  png: "image/png",
  svg: "image/svg+xml",
  txt: "text/plain; charset=utf-8",
  wasm: "application/wasm",
  woff: "font/woff",
  woff2: "font/woff2",
};

/** The files of the built UI by path, compressed with gzip (scripts/build/build-ui.ts). */
type BuiltFiles = ReadonlyMap<string, Uint8Array>;

/**
 * Creates the routes that serve the web UI. Returns no routes if the UI is disabled. A reload does
 * not change them.
 */
export function webUiRoutes(context: HttpContext): readonly Route[] {
  const { ui } = context.config();
  if (!ui.isEnabled && ui.directory === "") return [];
  const serve = ui.directory === "" ? serveBuiltFiles(context) : serveDirectory(context);
  const redirect = async (request: HttpRequest): Promise<HttpResponse> =>
    redirectResponse(forwardedPrefix(request) + ui.contentPath, "GET");
  const robots = async (): Promise<HttpResponse> =>
    respond(textBody("User-agent: *\nDisallow: /\n"));
  return [
    ...(ui.contentPath === "/" ? [] : [pageRoute("/", redirect)]),
    ...(ui.contentPath === "/" ? [] : [pageRoute(ui.contentPath.slice(0, -1), redirect)]),
    pageRoute("/robots.txt", robots),
    pageRoute(`${ui.contentPath}:path`, serve),
  ];
}

function pageRoute(path: string, handle: (request: HttpRequest) => Promise<HttpResponse>): Route {
  const operation = {
    summary: "Web UI",
    permission: "none",
    query: {},
    responses: {},
    handle,
  } as const;
  // Consul has no metrics for these requests.
  return {
    ...defineRoute(path, "Web UI", { GET: operation }),
    metricLabels: new Map(),
    isPage: true,
  };
}

function serveBuiltFiles({
  config,
  readWebUi,
}: HttpContext): (request: HttpRequest) => Promise<HttpResponse> {
  let reading: Promise<BuiltFiles> | undefined;
  return async (request) => {
    const files = await (reading ??= readWebUi().then(decodeFiles));
    const path = request.pathParameter;
    // If the UI is served at the root, the paths of missing API endpoints arrive here too.
    if (request.path.startsWith("/v1/")) return missingPath(request.path);
    const file = path === START_PAGE ? undefined : files.get(path);
    if (file !== undefined) {
      const caching = path.startsWith(HASHED_FILES) ? IMMUTABLE : REVALIDATE;
      return respond(compressedBody(file, contentType(path)), headersOf(request, caching));
    }
    // A missing script must not be answered with a page: the browser has an old start page.
    const page = path.startsWith(HASHED_FILES) ? undefined : files.get(START_PAGE);
    if (page === undefined) return respondEmpty(404);
    const html = gunzipSync(page)
      .toString("utf8")
      .replace(SETTINGS_ELEMENT, () => settingsElements(config(), forwardedPrefix(request)));
    return respond(textBody(html, CONTENT_TYPES["html"]), headersOf(request, REVALIDATE));
  };
}

function decodeFiles(json: Uint8Array | undefined): BuiltFiles {
  if (json === undefined) return new Map();
  const files = JSON.parse(Buffer.from(json).toString("utf8")) as Readonly<Record<string, string>>;
  return new Map(Object.entries(files).map(([path, text]) => [path, Buffer.from(text, "base64")]));
}

function compressedBody(bytes: Uint8Array, type: string): Body {
  return {
    contentType: type,
    encode: (variant) => {
      const data = (variant & GZIP) === 0 ? gunzipSync(bytes) : bytes;
      return { data, sizeBytes: data.length };
    },
  };
}

/**
 * Returns the response headers for the files of the web UI. Headers in
 * `http_config.response_headers` replace them.
 */
function headersOf(request: HttpRequest, caching: readonly string[]): readonly string[] {
  const configured = Object.keys(request.config.http.responseHeaders).map((name) =>
    name.toLowerCase(),
  );
  const all = [...SECURITY_HEADERS, ...caching];
  return all.filter((_, at) => !configured.includes((all[at - (at % 2)] ?? "").toLowerCase()));
}

function settingsElements(config: RuntimeConfig, prefix: string): string {
  const settings = {
    version: VERSION,
    consulVersion: CONSUL_VERSION,
    datacenter: config.datacenter,
    primaryDatacenter: config.primaryDatacenter,
    node: config.nodeName,
    hasAcls: config.acl.enabled,
    apiPath: prefix,
    dnsDomain: config.dnsDomain.replace(/\.$/, ""),
    dnsPort: config.ports.dns,
    dashboardUrl: config.ui.dashboardUrls["service"] ?? "",
    hasMetrics: config.ui.metricsProvider === "prometheus" && config.ui.metricsProxy.baseUrl !== "",
  };
  const content = JSON.stringify(settings).replace(
    /[&<>"]/g,
    (character) => `&#${character.charCodeAt(0)};`,
  );
  return `<base href="${prefix}${config.ui.contentPath}"><meta name="rollcall" content="${content}">`;
}

/**
 * Returns the path below which a reverse proxy serves the agent. Anything but a plain path is
 * ignored, because it could name another host.
 */
function forwardedPrefix(request: HttpRequest): string {
  const prefix = request.header("x-forwarded-prefix").replace(/\/$/, "");
  return /^(?:\/[A-Za-z0-9_-]+)*$/.test(prefix) ? prefix : "";
}

/**
 * Returns a handler that serves the files of `ui_dir`. As in Consul, that directory may contain any
 * UI, so its pages get no security headers.
 */
function serveDirectory({
  config,
  platform,
}: HttpContext): (request: HttpRequest) => Promise<HttpResponse> {
  const { directory } = config().ui;
  const read = async (path: string): Promise<HttpResponse | undefined> => {
    const bytes = await platform.disk.read(`${directory}/${path}`).catch(() => undefined);
    return bytes && respond(bytesBody(bytes, contentType(path)), REVALIDATE);
  };
  return async ({ pathParameter: path }) => {
    // Dot segments were resolved before (target.ts), but not those with the separators of Windows.
    const isFile = path !== "" && !path.endsWith("/") && !/[\\\0]/.test(path);
    return (isFile ? await read(path) : undefined) ?? (await read(START_PAGE)) ?? respondEmpty(404);
  };
}

function contentType(path: string): string {
  return CONTENT_TYPES[path.slice(path.lastIndexOf(".") + 1)] ?? "application/octet-stream";
}
