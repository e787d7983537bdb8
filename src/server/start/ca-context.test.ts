import { expect, test } from "vitest";
import { loadConfig } from "../../config/index.ts";
import { messageOf } from "../../errors/index.ts";
import { noLogger } from "../../platform/index.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { DEFAULT_QUERY } from "../../rpc/index.ts";
import { caContextOf, requestFor, serviceUri } from "../ca/testkit.ts";
import { endpointsUnderTest } from "../endpoints/testkit.ts";
import { createCaContext } from "./ca-context.ts";

const platform = simPlatform({ seed: 1 });
const { config } = await loadConfig({ argv: ["-dev"], platform });

test.each([
  ["no setting", {}, "agent certificates require auto_encrypt.allow_tls"],
  ["auto_encrypt", { connect: { ...config.connect, signsClientAgents: true } }, "signed"],
  ["auto_config", { autoConfig: { ...config.autoConfig, authorization: {} } }, "signed"],
])(
  "with %s, the request for the certificate of an agent gets its answer",
  async (_, settings, expected) => {
    const setup = { platform, logger: noLogger, config: { ...config, ...settings } };
    const { signsAgents = true } = createCaContext(setup as never, { raft: {} } as never) ?? {};
    const { delegate, platform: own } = endpointsUnderTest(1, undefined, undefined, (parts) => ({
      ...caContextOf(parts),
      signsAgents,
    }));
    await delegate.call("ConnectCA.Roots", DEFAULT_QUERY);
    const sign = (uri: string): Promise<string> => {
      const CSR = requestFor({ uris: [uri], dnsNames: ["login.example.com"] });
      const signed = delegate.call("ConnectCA.Sign", { Datacenter: "", CSR });
      return own.clock.until(signed.then(() => "signed", messageOf));
    };
    const [ofAgent, ofService] = ["spiffe://unknown/agent/client/dc/dc1/id/n1", serviceUri("web")];
    expect(await sign(ofAgent)).toContain(expected);
    expect(await sign(ofService)).toBe("signed");
  },
);
