import { expect, test } from "vitest";
import { validatePorts, withDefaultPort } from "./service-ports.ts";

const http = { Name: "http", Port: 8080, Default: true };
const admin = { Name: "admin", Port: 8080, Default: false };

test.each([
  ["", 0, [http, admin], undefined],
  ["", 8080, [http, admin], undefined],
  ["", 80, [http, admin], "Cannot set both Port and Ports"],
  ["connect-proxy", 0, [http], "Ports cannot be set for a connect-proxy"],
  ["", 0, [admin], "One of the Ports must be marked as Default"],
  ["", 0, [http, { ...admin, Default: true }], "Only one port can be marked as default"],
  ["", 0, [http, { ...admin, Name: "http" }], 'Ports.Name "http" has to be unique'],
  ["", 0, [{ ...http, Name: " " }], "Ports.Name cannot be empty"],
  ["", 0, [{ ...http, Port: 0 }], "Ports.Port must be greater than zero"],
])("kind '%s', port %i and ports %j: %s", (Kind, Port, Ports, expected) => {
  const fault = validatePorts({ Kind, Port, Ports });
  expect(fault).toEqual(expected && `1 error occurred:\n\t* ${expected}\n\n`);
});

test("the default port is the port for clients that know only one", () => {
  expect(withDefaultPort({ Port: 0, Ports: [admin, http] }).Port).toBe(8080);
  expect(withDefaultPort({ Port: 80, Ports: null }).Port).toBe(80);
});
