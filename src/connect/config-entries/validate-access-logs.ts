/** Validates the `AccessLogs` of `proxy-defaults`. With invalid ones, every Envoy would refuse its listeners. */
import {
  faultOfAccessLogs,
  isJsonObject,
  parseJson,
  type ProxyDefaults,
} from "../../model/index.ts";
import { validateFormat } from "./validate-format.ts";

const FORMAT_DEPTH_MAX = 16;

export function validateAccessLogs({ AccessLogs }: ProxyDefaults): string | undefined {
  const sizeFault = faultOfAccessLogs(AccessLogs);
  if (sizeFault !== undefined) return sizeFault;
  const { Type, Path, JSONFormat, TextFormat } = AccessLogs;
  if (!["", "stdout", "stderr", "file"].includes(Type)) return `invalid access log type: ${Type}`;
  if (Type === "file" && Path === "")
    return "path must be specified when using file type access logs";
  if (Type !== "file" && Path !== "") return "path is only valid for file type access logs";
  if (JSONFormat !== "" && TextFormat !== "")
    return "cannot specify both access log JSONFormat and TextFormat";
  if (JSONFormat !== "" && !isObjectText(JSONFormat))
    return "invalid access log json for JSON format";
  const error = validateFormat(JSONFormat + TextFormat);
  return error === undefined ? undefined : `access log format ${error}`;
}

function isObjectText(text: string): boolean {
  try {
    return isJsonObject(parseJson(text, FORMAT_DEPTH_MAX));
  } catch {
    // The caller reports it.
    return false;
  }
}
