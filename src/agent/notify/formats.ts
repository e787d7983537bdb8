/**
 * The formats of receivers: how each wraps a message, and how it reports an error in a response
 * with status 200. The rows of the chat programs follow the published descriptions of their
 * webhooks. None has been tested against the real program.
 */
import { tryParseJson } from "../../encoding/json/index.ts";
import { TOOL_LIMITS } from "../../limits/index.ts";
import { messageText, shorten } from "./message-text.ts";
import type { Message } from "./next-message.ts";
import { runbookUrl, serviceUrl, type Origin } from "./ui-links.ts";

export interface Format {
  /** Returns the body of the request, which is sent as JSON, with at most `namedMax` problems. */
  readonly wrap: (message: Message, origin: Origin, namedMax: number) => object;
  /**
   * Returns the error in the body of a response. It is undefined if the body confirms the message,
   * and "" if the body does neither. The error can contain a part of the URL.
   */
  readonly errorOf: (body: string) => string | undefined;
}

const TEXT_MAX_BYTES = TOOL_LIMITS.notify_text_size.value;
const WECOM_TEXT_MAX_BYTES = TOOL_LIMITS.notify_wecom_text_size.value;

export const FORMATS: ReadonlyMap<string, Format> = new Map<string, Format>([
  ["json", { wrap: jsonBody, errorOf: () => undefined }],
  [
    "slack",
    {
      wrap: (message, origin, namedMax) => ({
        text: chatText(message, origin, namedMax, TEXT_MAX_BYTES).replaceAll("&", "&amp;"),
        mrkdwn: false,
        unfurl_links: false,
      }),
      errorOf: slackErrorOf,
    },
  ],
  [
    "dingtalk",
    {
      wrap: (message, origin, namedMax) => ({
        msgtype: "text",
        text: { content: chatText(message, origin, namedMax, TEXT_MAX_BYTES) },
      }),
      errorOf: (body) => codedErrorOf(body, "errcode", "errmsg"),
    },
  ],
  [
    "wecom",
    {
      wrap: (message, origin, namedMax) => ({
        msgtype: "text",
        text: { content: chatText(message, origin, namedMax, WECOM_TEXT_MAX_BYTES) },
      }),
      errorOf: (body) => codedErrorOf(body, "errcode", "errmsg"),
    },
  ],
  [
    "feishu",
    {
      wrap: (message, origin, namedMax) => ({
        msg_type: "text",
        content: { text: chatText(message, origin, namedMax, TEXT_MAX_BYTES) },
      }),
      errorOf: (body) => codedErrorOf(body, "code", "msg"),
    },
  ],
]);

/** Returns the text for a chat, which names as many problems as fit into `maxBytes`. */
function chatText(message: Message, origin: Origin, namedMax: number, maxBytes: number): string {
  for (let namedCount = namedMax; ; namedCount -= 1) {
    const text = messageText(message, origin, namedCount);
    if (Buffer.byteLength(text) <= maxBytes || namedCount === 0) return text;
  }
}

function jsonBody(message: Message, origin: Origin, namedMax: number): object {
  const { kind, lines, openCount } = message;
  return {
    Datacenter: origin.datacenter,
    Server: origin.server,
    Kind: kind,
    Text: messageText(message, origin, namedMax),
    OpenCount: openCount,
    OmittedCount: Math.max(0, lines.length - namedMax),
    Problems: lines.slice(0, namedMax).map((line) => ({
      ID: line.id,
      Topic: line.topic,
      Service: line.service,
      State: line.state,
      Status: line.level,
      Text: shorten(line.text),
      Runbook: line.runbook,
      RunbookURL: runbookUrl(origin, line) || undefined,
      ServiceURL: serviceUrl(origin, line) || undefined,
      AgeSeconds: Math.round(line.ageMs / 1000),
    })),
  };
}

/**
 * Slack answers `ok`, or one word such as `channel_not_found`. Programs that accept its format
 * also answer with nothing, or with JSON.
 */
function slackErrorOf(body: string): string | undefined {
  const text = body.trim();
  const { ok, success, error } = fieldsOf(text);
  if (text === "ok" || text === "" || ok === true || success === true) return undefined;
  if (typeof error === "string") return error;
  return /^\w+$/.test(text) ? text : "";
}

/** Returns the error of a JSON object in which the code 0 means success. */
function codedErrorOf(body: string, codeField: string, textField: string): string | undefined {
  const { [codeField]: code, [textField]: text } = fieldsOf(body);
  if (code === 0) return undefined;
  if (typeof code !== "number") return "";
  return typeof text === "string" ? `error ${code}: ${text}` : `error ${code}`;
}

/** A body that is not JSON, such as the login page of a proxy, has no fields. */
const fieldsOf = (body: string): Readonly<Record<string, unknown>> => ({
  ...(tryParseJson(body) as object),
});
