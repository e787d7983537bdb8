/**
 * Auth method type `kubernetes`: a login has the token of a service account, which the Kubernetes
 * API reviews.
 */
import { isRecord } from "../../encoding/json/index.ts";
import { messageOf, refused } from "../../errors/index.ts";
import { struct, text } from "../../model/index.ts";
import type { AuthMethodType, Identity, LoginPlatform } from "./auth-method-type.ts";
import { parseJws } from "./jws.ts";
import { isCertificate } from "./key-source.ts";
import { inContext, ProviderError, requestProvider } from "./provider.ts";
import { textOf, textsOf, type Settings } from "./settings.ts";

const REQUIRED = ["Host", "CACert", "ServiceAccountJWT"] as const;
const SERVICE_ACCOUNT = { namespace: text(), name: text(), uid: text() };
/** An annotation of a service account, which replaces its name. */
const SERVICE_NAME = "consul.hashicorp.com/service-name";
/**
 * The key under which Kubernetes 1.30 and later name the node of the pod for which they have issued
 * a token.
 */
const NODE_NAME = "authentication.kubernetes.io/node-name";
const TOKEN_REVIEW = { kind: "TokenReview", apiVersion: "authentication.k8s.io/v1" };

export const kubernetes: AuthMethodType = {
  settingNames: new Set(REQUIRED),
  findFault: async (settings) => settingsFault(settings),
  selectable: struct("", { serviceaccount: struct("", SERVICE_ACCOUNT) }),
  variablesOf: () => [
    ...Object.keys(SERVICE_ACCOUNT).map((name) => `serviceaccount.${name}`),
    "node.name",
  ],
  open: (settings, platform) => ({
    authenticate: async (bearerToken) => {
      const fault = jwtFault(bearerToken);
      if (fault !== undefined) throw refused(`failed to parse and validate JWT: ${fault}`);
      return identityOf(await reviewToken(settings, platform, bearerToken));
    },
  }),
};

function settingsFault(settings: Settings): string | undefined {
  const missing = REQUIRED.find((key) => textOf(settings[key]) === "");
  if (missing !== undefined) return `Config.${missing} is required`;
  if (!isCertificate(textOf(settings["CACert"]))) {
    return "error parsing kubernetes ca cert: data does not contain any valid RSA or ECDSA certificates";
  }
  const fault = jwtFault(textOf(settings["ServiceAccountJWT"]));
  return fault === undefined ? undefined : `Config.ServiceAccountJWT is not a valid JWT: ${fault}`;
}

function jwtFault(token: string): string | undefined {
  try {
    parseJws(token);
    return undefined;
  } catch (error) {
    return messageOf(error);
  }
}

interface ServiceAccount {
  readonly namespace: string;
  readonly name: string;
  readonly uid: string;
  /** The node on which the token's pod runs, or "" if the token does not belong to a pod. */
  readonly node: string;
}

async function reviewToken(
  settings: Settings,
  platform: LoginPlatform,
  token: string,
): Promise<ServiceAccount> {
  const host = textOf(settings["Host"]);
  const base = /^https?:\/\//.test(host) ? host.replace(/\/$/, "") : `https://${host}`;
  const call = async (path: string, body?: object): Promise<Readonly<Record<string, unknown>>> => {
    const { statusCode, status, document } = await requestProvider(platform, {
      url: base + path,
      ca: textOf(settings["CACert"]),
      headers: {
        authorization: [`Bearer ${textOf(settings["ServiceAccountJWT"])}`],
        ...(body === undefined ? {} : { "content-type": ["application/json"] }),
      },
      ...(body === undefined ? {} : { body: JSON.stringify(body) }),
    });
    if (statusCode >= 200 && statusCode < 300 && isRecord(document)) return document;
    // Only a missing service account concerns the login. A 401 or 403 refuses this server's token.
    const text = `the Kubernetes API responded to ${path} with ${status}`;
    throw body === undefined && statusCode === 404 ? refused(text) : new ProviderError(text);
  };

  const path = "/apis/authentication.k8s.io/v1/tokenreviews";
  const { status } = await call(path, { ...TOKEN_REVIEW, spec: { token } });
  const review = isRecord(status) ? status : {};
  const failed = (problem: string): Error => refused(`lookup failed: ${problem}`);
  if (textOf(review["error"]) !== "") throw failed(textOf(review["error"]));
  if (review["authenticated"] !== true) throw failed("service account jwt not valid");
  const user = isRecord(review["user"]) ? review["user"] : {};
  const { namespace, name } =
    /^system:serviceaccount:(?<namespace>[^:]+):(?<name>[^:]+)$/.exec(textOf(user["username"]))
      ?.groups ?? {};
  if (namespace === undefined || name === undefined) throw failed("unexpected username format");

  const [inNamespace, account] = [namespace, name].map(encodeURIComponent);
  const { metadata } = await call(
    `/api/v1/namespaces/${inNamespace}/serviceaccounts/${account}`,
  ).catch((error: unknown) => {
    throw inContext("annotation lookup failed: ", error);
  });
  const annotations = isRecord(metadata) ? metadata["annotations"] : undefined;
  const serviceName = isRecord(annotations) ? textOf(annotations[SERVICE_NAME]) : "";
  const [node = ""] = isRecord(user["extra"]) ? textsOf(user["extra"][NODE_NAME]) : [];
  return { namespace, name: serviceName || name, uid: textOf(user["uid"]), node };
}

function identityOf({ node, ...account }: ServiceAccount): Identity {
  const variables = Object.entries(account).map(
    ([name, value]) => [`serviceaccount.${name}`, value] as const,
  );
  return {
    selectable: { serviceaccount: account },
    // The name of a node identity cannot contain dots.
    variables: new Map([...variables, ["node.name", node.replaceAll(".", "-")]]),
  };
}
