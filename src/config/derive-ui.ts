/** The settings of the web UI, and of the proxy through which it reads metrics. */
import { goQuote } from "../encoding/go/index.ts";
import { isPlainMap, type Plain } from "../encoding/hcl/index.ts";
import type { Diagnostics } from "./definitions.ts";
import type { RuntimeConfig } from "./runtime-config.ts";
import type { Settings } from "./settings.ts";

type MetricsProxy = RuntimeConfig["ui"]["metricsProxy"];

const PROXY = "ui_config.metrics_proxy";
const PROMETHEUS_PATHS = ["/api/v1/query", "/api/v1/query_range"];

/**
 * Derives the settings of the web UI. The keys below `ui_config` take precedence over the older
 * ones.
 */
export function deriveUi(settings: Settings, findings: Diagnostics): RuntimeConfig["ui"] {
  const path = settings.text("ui_config.content_path") || settings.text("ui_content_path");
  const name = path.replaceAll(/^\/+|\/+$/g, "");
  const metricsProvider = settings.text("ui_config.metrics_provider");
  if (!/^[a-z0-9_-]*$/.test(metricsProvider)) {
    findings.errors.push(
      `ui_config.metrics_provider can only contain lowercase alphanumeric, - or _ characters. received: ${goQuote(metricsProvider)}`,
    );
  } else if (!["", "prometheus"].includes(metricsProvider)) {
    findings.warnings.push(
      `The web UI cannot show metrics from ui_config.metrics_provider ${goQuote(metricsProvider)}: it supports only "prometheus"`,
    );
  }
  return {
    isEnabled: settings.flag("ui_config.enabled", settings.flag("ui")),
    directory: settings.text("ui_config.dir") || settings.text("ui_dir"),
    contentPath: name === "" ? "/" : `/${name}/`,
    dashboardUrls: settings.textMap("ui_config.dashboard_url_templates"),
    metricsProvider,
    metricsProxy: deriveProxy(settings, metricsProvider, findings),
  };
}

function deriveProxy(settings: Settings, provider: string, findings: Diagnostics): MetricsProxy {
  const baseUrl = settings.text(`${PROXY}.base_url`);
  if (baseUrl !== "" && !(/^https?:\/\//i.test(baseUrl) && URL.canParse(baseUrl))) {
    // The error does not repeat the URL, which can contain a password.
    findings.errors.push(`${PROXY}.base_url must be a valid http or https URL`);
  }
  const paths = settings.texts(`${PROXY}.path_allowlist`);
  for (const path of paths.filter((one) => !/^\/(?!\/)[^?#%]*$/.test(one))) {
    findings.errors.push(`${PROXY}.path_allowlist: path ${goQuote(path)} is not an absolute path`);
  }
  return {
    baseUrl,
    headers: settings.list(`${PROXY}.add_headers`).flatMap((one) => headerOf(one, findings)),
    allowedPaths: paths.length === 0 && provider === "prometheus" ? PROMETHEUS_PATHS : paths,
  };
}

function headerOf(block: Plain, findings: Diagnostics): MetricsProxy["headers"] {
  const fields = Object.entries(isPlainMap(block) ? block : {});
  const {
    name,
    value = "",
    ...others
  } = Object.fromEntries(fields.map(([key, one]) => [key.toLowerCase(), one]));
  const isName = typeof name === "string" && /^[\w!#$%&'*+.^`|~-]+$/.test(name);
  // Refuse other characters here, because a request with such a header would fail, and its error
  // would show the value to the caller.
  const isValue = typeof value === "string" && /^[\t\x20-\x7e]*$/.test(value);
  if (isName && isValue && Object.keys(others).length === 0) return [{ name, value }];
  findings.errors.push(
    `each of ${PROXY}.add_headers must have only the name and the value of an HTTP header`,
  );
  return [];
}
