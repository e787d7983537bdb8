import { expect, test } from "vitest";
import { RandomBytes } from "../../encoding/msgpack/testkit.ts";
import { simPlatform } from "../../platform/sim/index.ts";
import { findAwsCredentials } from "./aws-credentials.ts";
import { openAws } from "./aws-settings.ts";

const CONFIG = `# comment
[profile backup]
s3 =
  addressing_style = virtual
aws_access_key_id = key ; comment
aws_secret_access_key = secret
`;

test(
  "a mutated profile gives its keys or an error that explains it",
  { tags: "fuzz" },
  async () => {
    const platform = simPlatform({ seed: 1 });
    const { host, disk, clock } = platform;
    host.setEnv("AWS_CONFIG_FILE", "/config");
    host.setEnv("AWS_PROFILE", "backup");
    const { signal } = new AbortController();
    const find = async (bytes: Uint8Array): Promise<string> => {
      await disk.replace("/config", bytes);
      await findAwsCredentials(await openAws({ platform, signal }), new Map(), "eu-west-1");
      return "keys";
    };

    const random = new RandomBytes("profiles", Number(process.env["SEED"] ?? 1));
    const outcomes = new Set<string>();
    for (let left = Number(process.env["FUZZ_RUNS"] ?? 2000); left > 0; left -= 1) {
      const bytes = random.damaged(new TextEncoder().encode(CONFIG));
      outcomes.add(await clock.until(find(bytes).catch(String)));
    }
    expect([...outcomes].toSorted()).toEqual([
      'Error: AWS profile "backup" has no credentials',
      "Error: aws_access_key_id is set, but aws_secret_access_key is missing",
      "Error: aws_secret_access_key is set, but aws_access_key_id is missing",
      "keys",
    ]);
  },
);
