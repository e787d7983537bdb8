/** Follows the pages of `/v1/history`. */
import type { HistoryPage } from "../endpoints.ts";
import type { Options } from "../request.ts";
import type { Transport } from "../transport.ts";

export async function* readHistoryPages(
  transport: Transport,
  options: Options<"GET /v1/history">,
): AsyncGenerator<HistoryPage, void> {
  let page = (await transport.call("GET /v1/history", options)).value;
  for (yield page; page.Next; yield page) {
    page = (await transport.call("GET /v1/history", { ...options, before: page.Next })).value;
  }
}
