/**
 * Each route and method that can return a service declares that, so that `rollcall usage` counts
 * its calls. The compiler checks the same for the kinds of DNS lookups, in `src/dns/handler.ts`.
 */
import { readdirSync, readFileSync } from "node:fs";
import protobuf from "protobufjs";
import { expect, test } from "vitest";
import { ROUTES } from "../../../src/http/routes/routes.ts";
import { schemasOfCodecs } from "../../../src/model/schema/msgpack-codec.ts";
import { METHODS } from "../../../src/rpc/methods/table.ts";

/** Returns whether a schema contains a service instance, or the check of one. */
function hasInstance(value: unknown, seen = new Set<unknown>()): boolean {
  if (typeof value !== "object" || value === null || seen.has(value)) return false;
  seen.add(value);
  const fields = Object.keys((value as { properties?: object }).properties ?? {});
  const has = (...names: string[]): boolean => names.every((name) => fields.includes(name));
  if (has("Service", "Port") || has("ServicePort") || has("CheckID", "ServiceName", "Status")) {
    return true;
  }
  return Object.values(value).some((inner) => hasInstance(inner, seen));
}

test("each route that returns instances, or reads the catalog, declares its services", () => {
  const readsCatalog = /^\/v1\/(?:catalog|health|watch|agent\/health)\//;
  const undeclared = ROUTES.filter(({ path, operations, returnsServices }) => {
    const responses = [...operations.values()].map((one) => one.responses);
    const isSuspect = hasInstance(responses) || (operations.has("GET") && readsCatalog.test(path));
    return isSuspect && returnsServices === undefined;
  });
  expect(undeclared.map(({ path }) => path)).toEqual([
    "/v1/catalog/datacenters",
    "/v1/catalog/nodes",
    "/v1/watch/kv/:prefix",
  ]);
});

test("each RPC method that returns instances, or reads the catalog, declares its services", () => {
  const schemaOf = ({ reply }: { reply: { codec: object } }): unknown =>
    schemasOfCodecs.get(reply.codec);
  expect(hasInstance(schemaOf(METHODS["Internal.NodeDump"]))).toBe(true);

  const undeclared = Object.entries(METHODS).filter(([name, method]) => {
    const readsCatalog = /^(?:Catalog|Health)\./.test(name) && method.rate !== "write";
    return (readsCatalog || hasInstance(schemaOf(method))) && method.returnsServices === undefined;
  });
  expect(undeclared.map(([name]) => name)).toEqual([
    "Catalog.ListDatacenters",
    "Catalog.ListNodes",
  ]);
});

/** How `rollcall usage` learns of the services that a gRPC method returns. */
const GRPC_METHODS = {
  Subscribe: "Its route records the service that the request names.",
  GetEnvoyBootstrapParams: "It returns only a proxy, which is never reported as unused.",
  StreamResources: "It sends only services that an exported-services entry names.",
};

test("each gRPC method that returns a service is accounted for", () => {
  const hasService = (type: protobuf.ReflectionObject | null, seen: Set<unknown>): boolean => {
    if (!(type instanceof protobuf.Type) || seen.has(type)) return false;
    seen.add(type);
    // The content of an `Any` can be a service.
    if (/Service|Instance|Any/.test(type.name)) return true;
    return type.fieldsArray.some(
      (one) => /^(?:service|identity)/i.test(one.name) || hasService(one.resolvedType, seen),
    );
  };
  const methodsOf = (item: protobuf.ReflectionObject): protobuf.Method[] => {
    if (item instanceof protobuf.Service) return item.methodsArray;
    return item instanceof protobuf.Namespace ? item.nestedArray.flatMap(methodsOf) : [];
  };

  const found: string[] = [];
  const paths = readdirSync("src", { recursive: true, encoding: "utf8" });
  for (const path of paths.filter((one) => one.endsWith(".proto"))) {
    const { root } = protobuf.parse(readFileSync(`src/${path}`, "utf8"));
    const methods = methodsOf(root.resolveAll());
    found.push(
      ...methods.flatMap((one) =>
        hasService(one.resolvedResponseType, new Set()) ? one.name : [],
      ),
    );
  }
  expect(found.toSorted()).toEqual(Object.keys(GRPC_METHODS).toSorted());
});
