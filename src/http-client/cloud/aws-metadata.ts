/** Reads the metadata of an EC2 instance or an ECS task. */
import { messageOf } from "../../errors/index.ts";
import { awsSetting, invalidSetting, isAwsSettingOn, type Aws } from "./aws-settings.ts";
import { parseJson, requestMetadata, requiredAt } from "./cloud.ts";

const ORIGINS: ReadonlyMap<string, string> = new Map([
  ["ipv4", "http://169.254.169.254"],
  ["ipv6", "http://[fd00:ec2::254]"],
]);
/** The timeout is short, because the hop limit drops each reply in some containers. */
const TOKEN_TIMEOUT_MS = 1000;

/**
 * Returns a function that reads the metadata of the instance during the next minute. It uses
 * IMDSv2, or IMDSv1 if there is no token.
 */
export async function openInstanceMetadata(aws: Aws): Promise<(path: string) => Promise<string>> {
  if (isAwsSettingOn(aws, "ec2_metadata_disabled")) {
    throw new Error("AWS_EC2_METADATA_DISABLED turns off the instance metadata service");
  }
  const mode = "ec2_metadata_service_endpoint_mode";
  const origin =
    awsSetting(aws, "ec2_metadata_service_endpoint").replace(/\/$/, "") ||
    ORIGINS.get(awsSetting(aws, mode).toLowerCase() || "ipv4");
  if (origin === undefined) throw invalidSetting(mode, "IPv4 or IPv6");

  let tokenError: unknown;
  try {
    const request = {
      method: "PUT",
      url: `${origin}/latest/api/token`,
      headers: { "x-aws-ec2-metadata-token-ttl-seconds": ["60"] },
    } as const;
    const token = await requestMetadata(aws, request, TOKEN_TIMEOUT_MS);
    const headers = { "x-aws-ec2-metadata-token": [token.trim()] };
    return (path) => requestMetadata(aws, { url: origin + path, headers });
  } catch (error) {
    tokenError = error;
  }

  const problem = `no IMDSv2 token (a container on EC2 needs a metadata hop limit of 2): ${messageOf(tokenError)}`;
  if (isAwsSettingOn(aws, "ec2_metadata_v1_disabled")) throw new Error(problem);
  return (path) =>
    requestMetadata(aws, { url: origin + path }).catch((cause: unknown) => {
      throw new Error(`${messageOf(cause)}; ${problem}`, { cause });
    });
}

/** Returns the region of this ECS task or EC2 instance. */
export async function findOwnAwsRegion(aws: Aws): Promise<string> {
  try {
    const taskUrl = aws.platform.host.env("ECS_CONTAINER_METADATA_URI_V4");
    if (taskUrl) {
      const url = `${taskUrl}/task`;
      const task = parseJson(await requestMetadata(aws, { url }), url);
      // The ARN has the form arn:aws:ecs:eu-west-1:000000000000:task/cluster/id.
      const [, , , region = ""] = requiredAt(task, "TaskARN").split(":");
      return region;
    }
    const path = "/latest/dynamic/instance-identity/document";
    const read = await openInstanceMetadata(aws);
    return requiredAt(parseJson(await read(path), path), "region");
  } catch (cause) {
    const problem = "neither region nor AWS_REGION is set, and the machine's region is unknown";
    throw new Error(`${problem}: ${messageOf(cause)}`, { cause });
  }
}
