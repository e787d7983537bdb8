/**
 * One half of the cheapest pair of proxies that Node allows, for bench/proxy.mjs. It has no discovery, intentions or timeouts.
 *
 *     node bench/bare-proxy.mjs LISTEN_PORT TARGET_PORT [inbound|outbound URL_OF_A_LEAF_CERTIFICATE URL_OF_THE_ROOTS]
 *
 * Without the last three arguments, it does not even encrypt.
 */
import net from "node:net";
import tls from "node:tls";

const [listenPort, targetPort, side, leafUrl, rootsUrl] = process.argv.slice(2);
const target = { host: "127.0.0.1", port: Number(targetPort), noDelay: true };

async function fetchCertificates() {
  const [leaf, roots] = await Promise.all(
    [leafUrl, rootsUrl].map(async (url) => (await fetch(url)).json()),
  );
  return {
    cert: leaf.CertPEM,
    key: leaf.PrivateKeyPEM,
    ca: roots.Roots[0].RootCert,
    ecdhCurve: "X25519",
  };
}
const certificates = side === undefined ? undefined : await fetchCertificates();
const secureContext = certificates && tls.createSecureContext(certificates);

function copy(from, to) {
  from.on("data", (bytes) => to.write(bytes) || from.pause());
  to.on("drain", () => from.resume());
  from.on("error", () => {});
  from.on("close", () => to.end());
}

function serve(client) {
  const service =
    side === "outbound"
      ? tls
          .connect({ ...target, secureContext, checkServerIdentity: () => undefined })
          .setNoDelay(true)
      : net.connect(target);
  copy(client, service);
  copy(service, client);
}

const server =
  side === "inbound"
    ? tls.createServer({ ...certificates, requestCert: true, noDelay: true }, serve)
    : net.createServer({ noDelay: true }, serve);
server.listen(Number(listenPort), "127.0.0.1");
