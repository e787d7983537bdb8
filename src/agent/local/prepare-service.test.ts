import { expect, test } from "vitest";
import type { ServiceDefinition } from "../../model/index.ts";
import { service } from "../testkit.ts";
import { prepareService } from "./prepare-service.ts";

const withPort = (Name: string) => ({ Ports: [{ Name, Port: 80, Default: true }] });

test.each<[fields: Partial<ServiceDefinition>, subject: string | undefined]>([
  [{ Name: "Web-1", Tags: ["v-1"], ...withPort("http") }, undefined],
  [{ Name: "web_1" }, "Service name"],
  [withPort("a_b"), 'Service port "a_b"'],
  [{ Tags: ["good", "a b"] }, "Service tag"],
  [{ Tags: [""] }, "Service tag"],
])("warns if DNS cannot find a service with %j: %s", (fields, subject) => {
  const { warnings } = prepareService(service({ Name: "web", ...fields }));
  const subjects = warnings.map((text) => text.split(" will not be discoverable via DNS")[0]);
  expect(subjects).toEqual(subject === undefined ? [] : [subject]);
});

test.each([
  ["lan_ipv4", "10.0.0.1", true],
  ["wan_ipv4", "::1", false],
  ["wan_ipv6", "::1", true],
  ["lan_ipv6", "10.0.0.1", false],
  ["lan_ipv4", "example.org", false],
  ["lan", "example.org", true],
])("the tagged address %s can be %s: %s", (tag, Address, isValid) => {
  const definition = service({ Name: "web", TaggedAddresses: { [tag]: { Address, Port: 80 } } });
  if (isValid) {
    expect(prepareService(definition).service.TaggedAddresses).toEqual(definition.TaggedAddresses);
  } else expect(() => prepareService(definition)).toThrow(`"${tag}" must be a valid ipv`);
});
