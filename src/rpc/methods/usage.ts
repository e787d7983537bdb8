/** The methods for `rollcall usage`. Consul does not have them. */
import { refused } from "../../errors/index.ts";
import { msgpackCodec, text, UsageExchange, UsageReport, UsageRequest } from "../../model/index.ts";
import { method, requestArgs, unconvertedReply } from "./method.ts";

const fallback = (): Promise<never> =>
  Promise.reject(
    refused("The server runs Consul or an earlier Rollcall, and records no usage. Upgrade it"),
  );

export const USAGE = {
  /** Asks all servers of the datacenter. It needs no leader. */
  "Internal.Usage": method<UsageRequest, UsageReport>({
    routing: "any-server",
    rate: "read",
    replySize: "large",
    args: requestArgs(UsageRequest),
    reply: unconvertedReply(msgpackCodec(UsageReport)),
    fallback,
  }),
  /** Servers call it on each other, with their own token. */
  "Internal.ExchangeUsage": method<UsageExchange, string>({
    routing: "any-server",
    rate: "exempt",
    replySize: "bulk",
    isPinned: true,
    args: requestArgs(UsageExchange),
    reply: unconvertedReply(msgpackCodec(text())),
  }),
};
