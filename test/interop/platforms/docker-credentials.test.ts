/**
 * The image finds cloud credentials after it has switched from root to its default user. A stand-in
 * for AWS runs in the box, whose network has no route out.
 *
 * @module-tag nightly
 */
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { BOX_ADDRESS, type Box } from "./box.ts";
import { Container, dockerTags, IMAGE, PODMAN, startDocker, waitForOutput } from "./docker.ts";

const AWS = `http://${BOX_ADDRESS}:8169`;

/**
 * The instance metadata service (IMDSv2), and EC2. The address of the only instance depends on the
 * access key that has signed the request, so the agent's log shows which credentials it has used.
 */
const STAND_IN = `
  const ROLES = "/latest/meta-data/iam/security-credentials/";
  const ADDRESSES = { ROLE: "127.0.0.11", FILE: "127.0.0.12" };
  function answer({ url, headers }) {
    if (url === "/latest/api/token") return "token";
    if (url === "/") {
      const address = ADDRESSES[/Credential=(\\w+)/.exec(headers.authorization)?.[1]];
      return address && "<DescribeInstancesResponse><reservationSet><item><instancesSet><item><privateIpAddress>" +
        address + "</privateIpAddress></item></instancesSet></item></reservationSet></DescribeInstancesResponse>";
    }
    if (headers["x-aws-ec2-metadata-token"] !== "token") return undefined;
    if (url === ROLES) return "role";
    const Expiration = new Date(Date.now() + 3_600_000);
    const credentials = { Code: "Success", AccessKeyId: "ROLE", SecretAccessKey: "s", Token: "t", Expiration };
    return url === ROLES + "role" ? JSON.stringify(credentials) : undefined;
  }
  require("node:http").createServer((request, response) => {
    const body = answer(request);
    response.writeHead(body === undefined ? 403 : 200).end(body);
  }).listen(8169, "${BOX_ADDRESS}");`;

for (const engine of ["docker-26", PODMAN] as const) {
  describe(engine, { tags: dockerTags(engine) }, () => {
    let box: Box;
    beforeAll(async () => {
      box = await startDocker(engine);
      box.startProgram([process.execPath, "-e", STAND_IN]);
      await waitForOutput(box, `curl -sS -X PUT ${AWS}/latest/api/token`, "token");
      mkdirSync(join(box.home, "aws"));
      const profile = "[default]\naws_access_key_id = FILE\naws_secret_access_key = s\n";
      writeFileSync(join(box.home, "aws/credentials"), profile);
    });
    afterAll(() => box[Symbol.asyncDispose]());

    test.for([
      ["the instance's role", "", "127.0.0.11"],
      ["a file in its home", "-v ~/aws:/consul/.aws", "127.0.0.12"],
      ["a file in the caller's HOME", "-v ~/aws:/mnt/.aws -e HOME=/mnt", "127.0.0.12"],
    ] as const)("the default user finds servers with %s", async ([, flags, address]) => {
      await using agent = await Container.start(
        box,
        `-e AWS_EC2_METADATA_SERVICE_ENDPOINT=${AWS} -e AWS_ENDPOINT_URL=${AWS} ${flags}`,
        "agent -retry-join='provider=aws region=eu-west-1 tag_key=role tag_value=consul'",
      );
      const log = await waitForOutput(
        box,
        `docker logs ${agent.id} 2>&1`,
        /Discovered servers|discover-aws/,
      );
      expect(log).toContain(address);
      expect(await agent.exec("stat -c %u /proc/$(pidof consul)")).toBe("100");
    });

    test.for([
      ["consul", "/consul"],
      ["100:0", "/consul"],
      ["7:8", "/"],
    ])("su-exec %s sets HOME to %s", async ([user, home]) => {
      const command = `docker run --rm ${IMAGE} su-exec ${user} sh -c 'echo $HOME'`;
      expect(await box.output(command)).toBe(home);
    });
  });
}
