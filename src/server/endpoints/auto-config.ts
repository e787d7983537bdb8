/**
 * AutoConfig: a client agent without certificate proves its identity with a JSON Web Token, and
 * gets its configuration with a certificate and a token (Consul:
 * agent/consul/auto_config_endpoint.go).
 */
import type { SpiffeId } from "../../mesh/csr/index.ts";
import { refused } from "../../errors/index.ts";
import { goQuote } from "../../encoding/go/index.ts";
import {
  toCertificateMessage,
  toRootsMessage,
  ZERO_TOKEN,
  type AclToken,
  type IssuedCertificate,
} from "../../model/index.ts";
import { indexRow } from "../state/index.ts";
import { tokenToWrite } from "./acl-token-write.ts";
import { writeToken } from "./acl-token.ts";
import { caOf, type EndpointContext, type Handlers } from "./handler.ts";

export const autoConfigHandlers: Handlers<"AutoConfig"> = {
  "AutoConfig.InitialConfiguration": async (context, { Request }) => {
    const { autoConfig, datacenter } = context;
    if (autoConfig === undefined) throw refused("Auto Config is disabled");
    const { Datacenter, Node, Segment, Partition, JWT, CSR } = Request;
    if (Datacenter !== "" && Datacenter !== datacenter) {
      throw refused(
        `invalid datacenter ${goQuote(Datacenter)} - agent auto configuration cannot target a remote datacenter`,
      );
    }
    await autoConfig.authorize(Node, JWT);
    if (Segment !== "") {
      throw refused("Network segments are not supported in this version of Consul");
    }
    if (Partition !== "" && Partition !== "default") {
      throw refused("Partitions are a Consul Enterprise feature");
    }
    // Sign the certificate before the token is created. Signing is rate limited, so this order also
    // limits the number of new tokens.
    const certificate = await signFor(context, Node, CSR);
    const settings = autoConfig.settings();
    const Tokens = settings.ACL.Enabled
      ? { Agent: await createAgentToken(context, Node) }
      : undefined;
    const { indexes } = context.store;
    const view = context.store.view();
    return {
      Config: {
        ...settings,
        Datacenter: datacenter,
        NodeName: Node,
        SegmentName: "",
        ACL: { ...settings.ACL, Tokens },
      },
      CARoots: toRootsMessage(view.ca.publicRoots(), indexes.index(indexRow.caRoots)),
      Certificate: toCertificateMessage(certificate),
      ExtraCACertificates: autoConfig.authorities(),
    };
  },
};

async function signFor(
  context: EndpointContext,
  node: string,
  csr: string,
): Promise<IssuedCertificate> {
  const authority = await caOf(context).authority();
  return authority.sign(csr, (id: SpiffeId) => {
    if (id.kind !== "agent") throw refused("SPIFFE ID is not an Agent ID");
    if (id.node === node) return;
    throw refused(
      `Spiffe ID agent name (${id.node}) of the certificate signing request is not for the correct node (${node})`,
    );
  });
}

/** Consul's description, which is the only mark of such a token. */
const descriptionFor = (node: string): string => `Auto Config Token for Node ${goQuote(node)}`;

/** Returns whether a token was created for a machine that joined with `auto_config`. */
export const isAutoConfigToken = ({ Local, Description, NodeIdentities }: AclToken): boolean =>
  Local && (NodeIdentities ?? []).some(({ NodeName }) => Description === descriptionFor(NodeName));

/** Returns the secret of a new token with the permissions of the node. */
async function createAgentToken(context: EndpointContext, NodeName: string): Promise<string> {
  const token = {
    ...ZERO_TOKEN,
    Description: descriptionFor(NodeName),
    Local: true,
    NodeIdentities: [{ NodeName, Datacenter: context.datacenter }],
  };
  const { SecretID } = await writeToken(context, tokenToWrite(context, token, true));
  return SecretID;
}
