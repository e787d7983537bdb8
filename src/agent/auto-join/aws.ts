/** Finds EC2 instances with a tag, and ECS tasks (`service=ecs`). */
import {
  awsEndpoint,
  elementsAt,
  findAwsCredentials,
  findOwnAwsRegion,
  FORM,
  formBody,
  listAt,
  openAws,
  parseJson,
  parseXml,
  profileIn,
  readPages,
  regionOfEnvironment,
  request,
  signAwsRequest,
  textAt,
  xmlText,
  xmlTexts,
  type Arguments,
  type AwsCredentials,
  type Cloud,
  type FindAddresses,
  type XmlElement,
} from "../../http-client/cloud/index.ts";

interface Api {
  readonly cloud: Cloud;
  readonly service: "ec2" | "ecs";
  readonly endpoint: string;
  readonly region: string;
  readonly credentials: AwsCredentials;
}

export const findAwsAddresses: FindAddresses = async (cloud, args) => {
  const service = args.get("service") === "ecs" ? "ecs" : "ec2";
  const aws = await openAws(cloud);
  // The default profile's region is often that of some other tool. The cluster is more likely in
  // the agent's own region, where Consul looks too.
  const ofProfile = aws.profile === "default" ? undefined : profileIn(aws).get("region");
  const region =
    args.get("region") || regionOfEnvironment(aws) || ofProfile || (await findOwnAwsRegion(aws));
  const endpoint = args.get("endpoint")?.replace(/\/$/, "") ?? awsEndpoint(aws, service, region);
  const credentials = await findAwsCredentials(aws, args, region);
  const api = { cloud: aws, service, endpoint, region, credentials } as const;
  return service === "ecs" ? findTasks(api, args) : findInstances(api, args);
};

async function call(
  { cloud, endpoint, ...scope }: Api,
  headers: Readonly<Record<string, string>>,
  body: string,
): Promise<string> {
  const unsigned = {
    method: "POST",
    url: `${endpoint}/`,
    headers: { accept: "*/*", ...headers },
    body,
  } as const;
  const options = {
    ...unsigned,
    headers: await signAwsRequest(cloud.platform.clock, unsigned, scope),
  };
  return (await request(cloud, options)).body;
}

/** The path to an instance's addresses in the XML response, for each `addr_type`. */
const ADDRESS_PATHS: Readonly<Record<string, string>> = {
  private_v4: "privateIpAddress",
  public_v4: "ipAddress",
  public_v6: "networkInterfaceSet/item/ipv6AddressesSet/item/ipv6Address",
};
/** The number of instances in one response. With the default of 1000, a response can have 10 MB. */
const INSTANCES_PER_PAGE = "200";

async function findInstances(api: Api, args: Arguments): Promise<readonly string[]> {
  const path = ADDRESS_PATHS[args.get("addr_type") ?? "private_v4"];
  if (path === undefined) {
    throw new Error(`addr_type must be one of ${Object.keys(ADDRESS_PATHS).join(", ")}`);
  }
  const filters = {
    Action: "DescribeInstances",
    Version: "2016-11-15",
    MaxResults: INSTANCES_PER_PAGE,
    "Filter.1.Name": `tag:${args.get("tag_key") ?? ""}`,
    "Filter.1.Value.1": args.get("tag_value") ?? "",
    "Filter.2.Name": "instance-state-name",
    "Filter.2.Value.1": "running",
  };
  const instances = await readPages<XmlElement>(async (NextToken) => {
    const body = formBody({ ...filters, NextToken });
    const text = await call(api, { "content-type": FORM["content-type"][0] }, body);
    const [response] = elementsAt(parseXml(text), "DescribeInstancesResponse");
    if (response === undefined) throw new Error(`${api.endpoint}: not an EC2 response`);
    return {
      items: elementsAt(response, "reservationSet/item/instancesSet/item"),
      next: xmlText(response, "nextToken"),
    };
  });
  return instances
    .flatMap((instance) => xmlTexts(instance, path))
    .filter((address) => address !== "");
}

/** The largest number of tasks that one request can describe. */
const TASKS_PER_REQUEST = 100;

async function findTasks(api: Api, args: Arguments): Promise<readonly string[]> {
  const callEcs = async (action: string, input: object): Promise<unknown> => {
    const headers = {
      "content-type": "application/x-amz-json-1.1",
      "x-amz-target": `AmazonEC2ContainerServiceV20141113.${action}`,
    };
    return parseJson(await call(api, headers, JSON.stringify(input)), api.endpoint);
  };
  const list = (action: string, member: string, input: object): Promise<readonly unknown[]> =>
    readPages(async (nextToken) => {
      const page = await callEcs(action, { ...input, ...(nextToken === "" ? {} : { nextToken }) });
      return { items: listAt(page, member), next: textAt(page, "nextToken") };
    });
  const cluster = args.get("ecs_cluster");
  const family = args.get("ecs_family");
  const clusters = cluster ? [cluster] : await list("ListClusters", "clusterArns", {});
  const addresses: string[] = [];
  for (const cluster of clusters) {
    const selection = { cluster, desiredStatus: "RUNNING", ...(family ? { family } : {}) };
    const arns = await list("ListTasks", "taskArns", selection);
    for (let at = 0; at < arns.length; at += TASKS_PER_REQUEST) {
      const tasks = arns.slice(at, at + TASKS_PER_REQUEST);
      const described = await callEcs("DescribeTasks", { cluster, tasks, include: ["TAGS"] });
      addresses.push(...listAt(described, "tasks").flatMap((task) => taskAddress(task, args)));
    }
  }
  return addresses;
}

function taskAddress(task: unknown, args: Arguments): readonly string[] {
  const hasTag = listAt(task, "tags").some(
    (tag) =>
      textAt(tag, "key") === args.get("tag_key") && textAt(tag, "value") === args.get("tag_value"),
  );
  if (!hasTag || textAt(task, "desiredStatus") !== "RUNNING") return [];
  const details = listAt(task, "attachments").flatMap((one) => listAt(one, "details"));
  const detail = details.find((one) => textAt(one, "name") === "privateIPv4Address");
  const address = textAt(detail, "value");
  return address === "" ? [] : [address];
}
