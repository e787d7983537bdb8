import type { Intention } from "@rollcall/client";
import { expect, test } from "vitest";
import {
  decidingIntention,
  intentionsOf,
  intentionsTitle,
  reasonText,
  verdictOf,
} from "./intentions.ts";

/** In the order of the servers: exact names first. */
const LIST = ["web db allow", "* db deny", "web * allow"].map((text) => {
  const [SourceName = "", DestinationName = "", Action = ""] = text.split(" ");
  return { SourceName, DestinationName, Action } as Intention;
});

test.each([
  ["web", "db", "web db"],
  ["api", "db", "* db"],
  ["Web", "mail", "web *"],
  ["api", "mail", undefined],
])("the intention for %s to %s is %s", (source, destination, expected) => {
  const found = decidingIntention(LIST, { source, destination });
  expect(found && `${found.SourceName} ${found.DestinationName}`).toBe(expected);
});

test("lists the intentions of a service with those for all services", () => {
  expect(intentionsOf(LIST, "db")).toHaveLength(3);
  expect(intentionsOf(LIST, "api")).toHaveLength(2);
});

test.each([
  ["", "", true, [], "Every service can connect to every other"],
  ["", "", false, LIST, "No service can connect to another, except as listed"],
  ["", "db", false, LIST, "No service can connect to db, except as listed"],
  ["*", "db", false, LIST.slice(1, 2), "No service can connect to db"],
  ["", "mail", true, LIST.slice(0, 2), "Every service can connect to mail"],
  ["web", "db", true, LIST, "Yes, web can connect to db"],
  ["web", "db", undefined, LIST, "3 intentions"],
])("%s to %s, allowed: %s", (source, destination, isAllowed, intentions, title) => {
  expect(intentionsTitle({ source, destination }, isAllowed, intentions)).toBe(title);
});

test("an intention with permissions decides about each request, and lists them", () => {
  const Header = [
    { Name: "x-env", Exact: "test" },
    { Name: "x-debug", Present: true, Invert: true },
  ];
  const Permissions = [
    { Action: "deny", HTTP: { PathExact: "/admin" } },
    { Action: "allow", HTTP: { PathPrefix: "/v1/", Methods: ["GET", "HEAD"], Header } },
  ];
  const intention = {
    SourceName: "web",
    DestinationName: "api",
    Permissions,
  } as unknown as Intention;
  expect(intentionsTitle({ source: "web", destination: "api" }, false, [intention])).toBe(
    "Whether web can call api depends on the request",
  );
  expect(reasonText(intention, false)).toBe(
    "The `web → api` intention is evaluated per request: deny /admin; allow GET,HEAD /v1/* if x-env is test and unless x-debug is present.",
  );
});

test("sources that differ only in case are allowed only if all of them are", () => {
  const [allowing = expect.fail()] = LIST;
  const twin = (Action: string): Intention => ({ ...allowing, SourceName: "Web", Action });
  expect(verdictOf(allowing, [allowing, twin("allow")])).toBe("allowed");
  expect(verdictOf(allowing, [allowing, twin("deny")])).toBe("denied");
});
