/** Checks the settings of notifications. No error repeats a URL or a header's value. */
import type { NotifyConfig, ReceiverConfig } from "../../config/index.ts";
import { formatErrorList, invalidConfig } from "../../errors/index.ts";
import { TOPIC_NAMES } from "../../status/index.ts";
import { isToken } from "../../http-client/index.ts";
import { FORMATS } from "./formats.ts";
import { parseWebhookUrl } from "./webhook.ts";

const URL_RULE = "must be a valid URL that begins with https:// or http://";

/** @throws {RollcallError} `config/invalid`, with all errors found */
export function requireValidNotify({ receivers, heartbeatUrl, uiUrl }: NotifyConfig): void {
  const errors = receivers.flatMap((receiver) =>
    validateReceiver(receiver).map((error) => `notify.receiver "${receiver.name}": ${error}`),
  );
  if (heartbeatUrl !== "" && parseWebhookUrl(heartbeatUrl) === undefined) {
    errors.push(`notify.heartbeat_url ${URL_RULE}`);
  }
  // Everyone in the chat sees this URL, so it must not carry a password or a token.
  if (uiUrl !== "" && (parseWebhookUrl(uiUrl) === undefined || /[\s<>@?#]/.test(uiUrl))) {
    errors.push(
      "notify.ui_url must be the web UI's address, such as https://rollcall.example/ui/, without credentials, a query or a fragment",
    );
  }
  if (errors.length > 0) throw invalidConfig(formatErrorList(errors));
}

function validateReceiver({ url, format, headers, ignoredTopics }: ReceiverConfig): string[] {
  const errors: string[] = [];
  if (parseWebhookUrl(url) === undefined) errors.push(`url ${URL_RULE}`);
  if (!FORMATS.has(format)) errors.push(`format must be one of ${[...FORMATS.keys()].join(", ")}`);

  const isValid = ([name, values]: [string, readonly string[]]): boolean =>
    isToken(name) && values.every((value) => /^[\t\u0020-\u007e]*$/.test(value));
  if (!Object.entries(headers).every(isValid)) {
    errors.push("header name or value contains a character that HTTP does not allow");
  }

  const topics = TOPIC_NAMES.map((name) => name.toLowerCase());
  const areKnown = ignoredTopics.every((topic) => topics.includes(topic));
  if (!areKnown || topics.every((topic) => ignoredTopics.includes(topic))) {
    errors.push(`ignore accepts some, but not all, of ${topics.join(", ")}`);
  }
  return errors;
}
