import { expect, test } from "vitest";
import { loadConfig, withoutSecrets } from "../../config/index.ts";
import { platformWithFiles } from "../../config/testkit.ts";
import { parseBootstrapEntries } from "./validate-entry.ts";

test("an entry in config_entries.bootstrap keeps its numbers as they are typed", async () => {
  const hcl = `config_entries { bootstrap {
    kind = "proxy-defaults" name = "global" meta { version = 1.10 } config { share = 0.50 }
  } }`;
  const platform = await platformWithFiles({});
  const { config } = await loadConfig({ argv: ["-dev", "-hcl", hcl], platform });
  expect(parseBootstrapEntries(config.bootstrapEntries)).toMatchObject([
    { Meta: { version: "1.10" }, Config: { share: 0.5 } },
  ]);
  expect(withoutSecrets(["Entries", config.bootstrapEntries])).toMatchObject([
    "Entries",
    [{ config: { share: 0.5 } }],
  ]);
});
