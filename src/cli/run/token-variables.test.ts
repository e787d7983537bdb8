import { expect, test } from "vitest";
import { simPlatform } from "../../platform/sim/index.ts";
import { SimWrapper } from "./testkit.ts";

const INHERITED = { CONSUL_HTTP_TOKEN: "management" };

test.each([
  [["-token-file=/orders.token"], {}, { CONSUL_HTTP_TOKEN_FILE: "/orders.token" }],
  [[], { CONSUL_HTTP_TOKEN_FILE: "/orders.token" }, { CONSUL_HTTP_TOKEN_FILE: "/orders.token" }],
  [["-token-file=/dev/fd/63"], { CONSUL_HTTP_TOKEN_FILE: "/operator.token" }, {}],
  [
    ["-token=orders"],
    { CONSUL_HTTP_TOKEN_FILE: "/operator.token" },
    { CONSUL_HTTP_TOKEN: "orders" },
  ],
  [[], {}, INHERITED],
])("with %j and %j, the app and its check command get only %j", async (flags, more, expected) => {
  const machine = simPlatform({ seed: 1 });
  const env = { ...INHERITED, ...more };
  let commandEnv: object | undefined;
  machine.processes.register("/bin/sh", (request) => {
    commandEnv = request.env;
    return 0;
  });
  const all = [...flags, "-check-command=ping"];
  const wrapper = new SimWrapper({ machine, host: "127.0.0.1", port: 80, flags: all, env });
  await machine.clock.run(1500);
  wrapper.kill();

  expect({ ...env, ...wrapper.apps[0]?.env }).toEqual(expected);
  expect({ ...env, ...commandEnv }).toEqual(expected);
});
