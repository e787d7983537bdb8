/** The output of a check is public to every reader of the service, unlike its definition. */
import type { RequestListener } from "node:http";
import { expect, test } from "vitest";
import { firstReport, withServer } from "./testkit.ts";

const redirectTo =
  (location: string): RequestListener =>
  (_request, response) =>
    void response.writeHead(302, { location }).end();

const SERVERS: Readonly<Record<string, RequestListener>> = {
  responds: (_request, response) => void response.end("ok"),
  "closes the connection": (request) => void request.socket.destroy(),
  "never responds": () => {},
  "redirects forever": redirectTo("/again?next=SECRET"),
  "redirects to an invalid URL": redirectTo("http://[::1/?next=SECRET"),
};

test.for(Object.entries(SERVERS))("hides the credentials if the server %s", async ([, server]) => {
  const { platform } = await withServer(server);
  const { report } = await firstReport(platform, { HTTP: "http://me:SECRET@127.0.0.1/x?a=SECRET" });
  expect(report).not.toContain("SECRET");
  expect(report).toContain("?***");
});

test.for([
  ["http://SECRET@127.0.0.1/", "HTTP GET http://***@127.0.0.1/: 200"],
  ["http://me:a@SECRET@127.0.0.1/", "HTTP GET http://***@127.0.0.1/: 200"],
  ["http://127.0.0.1/@scope/x?SECRET", "HTTP GET http://127.0.0.1/@scope/x?***: 200"],
  ["http://127.0.0.1?to=a@SECRET", "HTTP GET http://127.0.0.1?***: 200"],
  ["http://me:SECRET/1@127.0.0.1/", 'parse "http://***@127.0.0.1/": invalid URL'],
  ["http://me:SECRET#1@127.0.0.1/", 'parse "http://***": invalid URL'],
  ["http://127.0.0.1:x/?to=a@SECRET", 'parse "http://***": invalid URL'],
  ["http://127.0.0.1/?a=SECRET\n", 'parse "http://127.0.0.1/?***": invalid URL'],
  ["me:SECRET@127.0.0.1/", 'Get "***@127.0.0.1/": unsupported protocol scheme'],
] as const)("reports %j as %j", async ([HTTP, expected]) => {
  const { platform } = await withServer((_request, response) => response.end("ok"));
  const { report } = await firstReport(platform, { HTTP });
  expect(report).toContain(expected);
  expect(report).not.toContain("SECRET");
});
