/**
 * The process of one of the shop's apps. It is a second entry point of the bundle, because the
 * single executable can't run a script. bin/launch.cjs loads it instead of Rollcall.
 */
import { get, type IncomingMessage } from "node:http";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { createShopApp } from "./shop-app.ts";

/** Serves a service at `HOST` and `PORT`. An invalid setting ends the process with status 1. */
export function main(service: string): void {
  const { env } = process;
  createShopApp(service, { env, get: request, sleep }).listen(Number(env["PORT"]), env["HOST"]);
}

async function request(url: string): Promise<{ status: number; body: string }> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    get(url, { agent: false }, resolve).on("error", reject);
  });
  return { status: response.statusCode ?? 0, body: await text(response) };
}
