/** Formats the heads of HTTP/1.1 responses as texts with one character for each byte. */
import { STATUS_CODES } from "node:http";

/** Matches a character that is invalid in a header. The check prevents header injection. */
const INVALID_IN_HEADER = /[^\t -~\x80-\xff]/;

/**
 * Formats the status line and the headers of a response.
 *
 * @param headers name, value, name, value …
 * @param date a result of `dateHeader`
 * @param closes whether the connection is closed after the response
 * @throws {TypeError} for a header with an invalid character
 */
export function responseHead(
  status: number,
  headers: readonly string[],
  date: string,
  closes: boolean,
): string {
  let text = STATUS_LINES.get(status) ?? statusLine(status);
  for (let i = 0; i + 1 < headers.length; i += 2) {
    const value = headers[i + 1] as string;
    if (INVALID_IN_HEADER.test(value)) throw new TypeError("Invalid character in header content");
    text += `${headers[i]}: ${value}\r\n`;
  }
  return `${text}Date: ${date}\r\n${closes ? "Connection: close\r\n" : ""}\r\n`;
}

/**
 * Returns the head of a response, followed by `body`. The headers must not be changed later.
 *
 * @throws {TypeError} as `responseHead`
 */
export type FormatResponse = (
  status: number,
  headers: readonly string[],
  closes: boolean,
  body?: string,
) => string;

/**
 * Returns a function that formats the head of a response. That function reuses its previous text
 * for an equal response, because one write can end thousands of equal blocking queries.
 */
export function responseFormatter(wallMs: () => number): FormatResponse {
  const currentDate = dateHeader(wallMs);
  const noHeaders: readonly string[] = [];
  let last = { status: 0, headers: noHeaders, closes: false, date: "", body: "", text: "" };
  return (status, headers, closes, body = "") => {
    const date = currentDate();
    const isSame =
      status === last.status &&
      closes === last.closes &&
      date === last.date &&
      headers.length === last.headers.length &&
      headers.every((text, i) => text === last.headers[i]) &&
      body === last.body;
    if (!isSame) {
      const text = responseHead(status, headers, date, closes) + body;
      last = { status, headers, closes, date, body, text };
    }
    return last.text;
  };
}

/** The status lines of the most frequent responses, which then need not load Node's HTTP module. */
const STATUS_LINES = new Map([
  [200, "HTTP/1.1 200 OK\r\n"],
  [404, "HTTP/1.1 404 Not Found\r\n"],
]);

function statusLine(status: number): string {
  return `HTTP/1.1 ${status} ${STATUS_CODES[status] ?? "Unknown"}\r\n`;
}

/**
 * Formats a time for the Date header (RFC 9110 §5.6.7).
 *
 * @param wallMs milliseconds since 1970 UTC, not negative
 */
export function httpDate(wallMs: number): string {
  // oxlint-disable-next-line no-restricted-globals -- it only converts the given time, and reads no clock
  return new Date(wallMs).toUTCString();
}

/** Returns a function that returns the current Date header. It formats the time once per second. */
export function dateHeader(wallMs: () => number): () => string {
  let second = -1;
  let text = "";
  return () => {
    const now = Math.floor(wallMs() / 1000);
    if (now !== second) {
      second = now;
      text = httpDate(now * 1000);
    }
    return text;
  };
}
