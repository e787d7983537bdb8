/** Hides the secrets of the configuration where clients and readers of the log can see it. */
import { JsonNumber } from "../encoding/json/index.ts";

/** The second part has the other credentials of logins to Vault. */
const SECRET =
  /key|token|secret|password|^(?:jwt|role_id|pkcs7|signature|identity|iam_request_headers)$/i;
/** Matches the keys that contain the HTTP headers of checks and of watch handlers. */
const HEADERS = /^headers?$/i;
/** The body of a request can have any format. */
const BODY = /^body$/i;
/** The next argument of the command is the secret. */
const SECRET_FLAG = /^--?[\w-]*(?:key|token|secret|password)[\w-]*$/i;

export function withoutSecrets([name, value]: readonly [string, unknown]): [string, unknown] {
  // A secret value cannot be recognized by the header's name.
  if (HEADERS.test(name) && typeof value === "object" && value !== null) {
    return [name, Object.fromEntries(Object.keys(value).map((header) => [header, ["hidden"]]))];
  }
  // Nor can the credentials among a check's arguments, or in the query of its URL.
  if (name === "ScriptArgs" && Array.isArray(value)) {
    return [name, value.map((argument, i) => (i === 0 ? hideSecrets(argument) : "hidden"))];
  }
  if (name === "HTTP" && typeof value === "string") {
    return [name, withoutSecretParts(value).replace(/([?#]).+/s, "$1hidden")];
  }
  if (typeof value === "string") {
    const isSecret = SECRET.test(name) || (BODY.test(name) && value !== "");
    return [name, isSecret ? "hidden" : withoutSecretParts(value)];
  }
  return [name, hideSecrets(value)];
}

/**
 * Matches a secret such as `token=…` in URLs and in `retry_join`, where a value with spaces is in
 * quotes.
 */
const SECRET_ARGUMENT =
  /((?:key|token|secret|password)\w*"?)\s*=\s*(?:"(?:[^"\\]|\\.)*"|[^\s&]+)/gi;

/** Matches an option and its value in the command of a shell. */
const OPTION = /((?:^|\s)--?[\w-]+\s+)(?!-)(?:"[^"]*"|'[^']*'|\S+)/g;

const SECRET_MEMBER = /("\w*(?:key|token|secret|password)\w*"\s*:\s*)"(?:[^"\\]|\\.)*"/gi;

/** Hides the secrets in a text: arguments, members of JSON, and the user in a URL. */
export function withoutSecretParts(text: string): string {
  return text
    .replace(SECRET_ARGUMENT, "$1=hidden")
    .replace(OPTION, (all, option: string) => (SECRET.test(option) ? `${option}hidden` : all))
    .replace(SECRET_MEMBER, '$1"hidden"')
    .replace(/(:\/\/)[^/?#\s]+@/g, "$1hidden@");
}

/** Hides the secrets in a value, also in the arguments of a command. */
export function hideSecrets(value: unknown): unknown {
  if (Array.isArray(value)) {
    const isAfterFlag = (i: number): boolean => {
      const before: unknown = value[i - 1];
      return typeof before === "string" && SECRET_FLAG.test(before);
    };
    return value.map((item, i) => (isAfterFlag(i) ? "hidden" : hideSecrets(item)));
  }
  if (typeof value === "string") return withoutSecretParts(value);
  // Bootstrap entries keep their numbers as they were typed.
  if (value instanceof JsonNumber) return Number(value.text);
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(withoutSecrets));
}
