/**
 * Reads the settings that all AWS tools share, from the environment and from a profile ("AWS SDKs
 * and Tools Reference Guide"). docs/reference/cloud-providers.md#aws-settings lists them.
 */
import { homePath, readDefaultFile, readText, TOLERANT, type Cloud } from "./cloud.ts";

/** The values of a section. A nested value has a name such as `s3.addressing_style`. */
export type Section = ReadonlyMap<string, string>;
type Sections = ReadonlyMap<string, Section>;

/** A cloud whose requests follow the AWS settings. */
export interface Aws extends Cloud {
  /** The name of the profile that the user has chosen, or `default`. */
  readonly profile: string;
  /** The sections of the file `config`, by their headings. */
  readonly config: Sections;
}

/**
 * Reads the settings.
 *
 * @throws {Error} if one is invalid, or names a file that cannot be read
 */
export async function openAws(cloud: Cloud): Promise<Aws> {
  const { host } = cloud.platform;
  const profile = host.env("AWS_PROFILE") || host.env("AWS_DEFAULT_PROFILE") || "default";
  const config = await readSharedFile(cloud, "config", host.env("AWS_CONFIG_FILE"));
  const aws = { ...cloud, profile, config };

  const attempts = awsSetting(aws, "max_attempts");
  if (!/^([1-9]\d*)?$/.test(attempts)) throw invalidSetting("max_attempts", "a positive number");
  const bundle = awsSetting(aws, "ca_bundle");
  return {
    ...aws,
    ...(attempts === "" ? {} : { attemptsMax: Number(attempts) }),
    ...(bundle === "" ? {} : { tls: { context: { ca: await readText(cloud, bundle, TOLERANT) } } }),
  };
}

/** Reads the file that the user has named, or else the one in `~/.aws` if it is readable. */
export async function readSharedFile(
  cloud: Cloud,
  name: "config" | "credentials",
  namedPath: string | undefined,
): Promise<Sections> {
  const text = namedPath
    ? await readText(cloud, namedPath, TOLERANT)
    : await readDefaultFile(cloud, homePath(cloud, `.aws/${name}`));
  return parseSections(text ?? "");
}

/** Parses AWS's dialect of INI. A name without a value starts a block of indented values. */
function parseSections(text: string): Sections {
  const sections = new Map<string, Map<string, string>>();
  let section = new Map<string, string>();
  let block = { prefix: "", indent: 0 };
  for (const written of text.split("\n")) {
    const line = written.replace(/(^|\s)[#;].*/s, "").trim();
    const separator = line.search(/[=:]/);
    if (line.startsWith("[")) {
      const heading = (line.slice(1).split("]", 1)[0] ?? "").trim().replace(/\s+/, " ");
      section = sections.get(heading) ?? new Map<string, string>();
      sections.set(heading, section);
      block = { prefix: "", indent: 0 };
    } else if (separator > 0) {
      const name = line.slice(0, separator).trim().toLowerCase();
      const value = line.slice(separator + 1).trim();
      const indent = written.search(/\S/);
      if (indent <= block.indent) block = { prefix: "", indent: 0 };
      if (value === "") block = { prefix: `${name}.`, indent };
      else section.set(block.prefix + name, value);
    }
  }
  return sections;
}

/** Returns the values of a profile in the file `config`. */
export function profileIn({ config, profile }: Aws, name = profile): Section {
  const bare = name === "default" ? config.get(name) : undefined;
  return config.get(`profile ${name}`) ?? bare ?? new Map();
}

const variableOf = (setting: string): string => `AWS_${setting.toUpperCase()}`;

/** Returns a setting such as `ca_bundle`: from `AWS_CA_BUNDLE`, or else from the profile, or "". */
export const awsSetting = (aws: Aws, name: string): string =>
  aws.platform.host.env(variableOf(name)) || (profileIn(aws).get(name) ?? "");

export const invalidSetting = (name: string, expected: string): Error =>
  new Error(`${name} or ${variableOf(name)} must be ${expected}`);

export function isAwsSettingOn(aws: Aws, name: string): boolean {
  const value = awsSetting(aws, name).toLowerCase();
  if (!["", "true", "false"].includes(value)) throw invalidSetting(name, "true or false");
  return value === "true";
}

/** The domains of the partitions, for IPv4 and for both families, by the start of their regions. */
const DOMAINS = [
  ["cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"],
  ["eusc-", "amazonaws.eu", "api.amazonwebservices.eu"],
  ["us-iso-", "c2s.ic.gov", "api.aws.ic.gov"],
  ["us-isob-", "sc2s.sgov.gov", "api.aws.scloud"],
  ["eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"],
  ["us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"],
] as const;

type Service = "ec2" | "ecs" | "s3" | "sts";

/** Returns the URL of an API without a final slash: the configured one, or that of the region. */
export function awsEndpoint(aws: Aws, service: Service, region: string): string {
  const configured = configuredEndpoint(aws, service);
  if (configured) return configured.replace(/\/$/, "");

  const [, domain = "amazonaws.com", dualStackDomain = "api.aws"] =
    DOMAINS.find(([start]) => region.startsWith(start)) ?? [];
  // In GovCloud, the usual endpoints of EC2 and STS are those for FIPS.
  const isAlwaysFips = region.startsWith("us-gov-") && (service === "ec2" || service === "sts");
  const name =
    isAwsSettingOn(aws, "use_fips_endpoint") && !isAlwaysFips ? `${service}-fips` : service;
  if (!isAwsSettingOn(aws, "use_dualstack_endpoint")) return `https://${name}.${region}.${domain}`;
  return service === "s3"
    ? `https://${name}.dualstack.${region}.${domain}`
    : `https://${name}.${region}.${dualStackDomain}`;
}

export function configuredEndpoint(aws: Aws, service: Service): string | undefined {
  if (isAwsSettingOn(aws, "ignore_configured_endpoint_urls")) return undefined;
  const { host } = aws.platform;
  const profile = profileIn(aws);
  return (
    host.env(`AWS_ENDPOINT_URL_${service.toUpperCase()}`) ||
    host.env("AWS_ENDPOINT_URL") ||
    aws.config.get(`services ${profile.get("services")}`)?.get(`${service}.endpoint_url`) ||
    profile.get("endpoint_url")
  );
}

/** Returns the region in the environment, or "". */
export const regionOfEnvironment = ({ platform: { host } }: Cloud): string =>
  host.env("AWS_REGION") || host.env("AWS_DEFAULT_REGION") || "";
