/**
 * The providers of `retry_join = ["provider=…"]`, with the names of their arguments in Consul. To
 * add one, add a row here and to docs/reference/cloud-providers.md.
 */
import {
  parseArguments,
  type Arguments,
  type Cloud,
  type FindAddresses,
} from "../../http-client/cloud/index.ts";
import { invalidConfig, messageOf } from "../../errors/index.ts";

export interface Provider {
  readonly required: readonly string[];
  readonly optional: readonly string[];
  /** Loads the code of this provider only. */
  readonly load: () => Promise<FindAddresses>;
}

const words = (text: string): readonly string[] => text.split(" ");

export const PROVIDERS: Readonly<Record<string, Provider>> = {
  aws: {
    required: ["tag_key", "tag_value"],
    optional: words(
      "region addr_type access_key_id secret_access_key session_token service ecs_cluster ecs_family endpoint",
    ),
    load: async () => (await import("./aws.ts")).findAwsAddresses,
  },
  azure: {
    required: [],
    optional: words(
      "tag_name tag_value resource_group vm_scale_set tenant_id client_id subscription_id secret_access_key",
    ),
    load: async () => (await import("./azure.ts")).findAzureAddresses,
  },
  digitalocean: {
    required: ["tag_name"],
    optional: ["region", "api_token"],
    load: async () => (await import("./digitalocean.ts")).findDigitalOceanAddresses,
  },
  gce: {
    required: ["tag_value"],
    optional: ["project_name", "zone_pattern", "credentials_file"],
    load: async () => (await import("./gce.ts")).findGceAddresses,
  },
  hcloud: {
    required: [],
    optional: ["label_selector", "addr_type", "api_token"],
    load: async () => (await import("./hetzner.ts")).findHetznerAddresses,
  },
  k8s: {
    required: [],
    optional: words("label_selector field_selector namespace host_network kubeconfig"),
    load: async () => (await import("./kubernetes.ts")).findPodAddresses,
  },
  mdns: {
    required: ["service"],
    optional: ["domain", "timeout", "v6", "v4"],
    load: async () => (await import("./mdns.ts")).findMdnsAddresses,
  },
  os: {
    required: ["tag_key", "tag_value"],
    optional: words(
      "auth_url project_id user_name password token region domain_id domain_name insecure",
    ),
    load: async () => (await import("./openstack.ts")).findOpenStackAddresses,
  },
};

/** Providers of Consul that this version does not have. */
const UNSUPPORTED = new Set(
  words("aliyun hcp linode packet scaleway softlayer tencentcloud triton vsphere"),
);

export interface Discovery {
  readonly name: string;
  readonly args: Arguments;
  readonly provider: Provider;
  /** Arguments that the provider does not read. As in Consul, they have no effect. */
  readonly unknown: readonly string[];
}

/**
 * Parses and validates the text of a discovery.
 *
 * @throws {RollcallError} `config/invalid`, without the values of arguments, which can be
 *   credentials
 */
export function parseDiscovery(text: string): Discovery {
  const args = parsed(text);
  const name = args.get("provider") ?? "";
  if (name === "") throw invalidConfig("no provider");
  const provider = Object.hasOwn(PROVIDERS, name) ? PROVIDERS[name] : undefined;
  if (provider === undefined) {
    const known = Object.keys(PROVIDERS).join(", ");
    throw invalidConfig(
      UNSUPPORTED.has(name)
        ? `provider ${name} is not supported. Supported providers: ${known}`
        : `unknown provider ${name}. Supported providers: ${known}`,
    );
  }
  const missing = provider.required.find((one) => (args.get(one) ?? "") === "");
  if (missing !== undefined) throw invalidConfig(`provider ${name} requires ${missing}`);
  const names = ["provider", ...provider.required, ...provider.optional];
  return { name, args, provider, unknown: [...args.keys()].filter((one) => !names.includes(one)) };
}

function parsed(text: string): Arguments {
  try {
    return parseArguments(text);
  } catch (error) {
    throw invalidConfig(messageOf(error));
  }
}

/**
 * Returns the addresses that a text such as `provider=aws …` finds.
 *
 * @throws {Error} that names the provider
 */
export async function discover(cloud: Cloud, text: string): Promise<readonly string[]> {
  const { name, args, provider } = parseDiscovery(text);
  try {
    const findAddresses = await provider.load();
    return await findAddresses(cloud, args);
  } catch (error) {
    cloud.signal.throwIfAborted();
    throw new Error(`discover-${name}: ${messageOf(error)}`, { cause: error });
  }
}
