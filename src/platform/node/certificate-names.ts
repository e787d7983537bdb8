/**
 * Compares a host with the names of a certificate, as Go does (RFC 9525 §6.3).
 *
 * Node and OpenSSL differ from that in both directions. They refuse `*.internal`, and they accept
 * `db*.example.com` and the common name of the subject.
 */

/**
 * Returns Go's error text if the certificate is not valid for the host.
 *
 * @param names the alternative names in OpenSSL's format, in which Node quotes each name that
 *   contains a comma
 */
export function nameMismatch(names: string | undefined, host: string): string | undefined {
  const ofKind = (prefix: string): readonly string[] =>
    (names ?? "")
      .split(", ")
      .filter((entry) => entry.startsWith(prefix))
      .map((entry) => entry.slice(prefix.length));
  const isAddress = host.includes(":") || /^\d+\.\d+\.\d+\.\d+$/.test(host);
  const valid = isAddress ? ofKind("IP Address:").map(shortAddress) : ofKind("DNS:");
  if (isAddress ? valid.includes(shortAddress(host)) : valid.some((one) => matches(one, host))) {
    return undefined;
  }
  if (valid.length > 0) return `x509: certificate is valid for ${valid.join(", ")}, not ${host}`;
  return isAddress
    ? `x509: cannot validate certificate for ${host} because it doesn't contain any IP SANs`
    : `x509: certificate is not valid for any names, but wanted to match ${host}`;
}

/**
 * Whether a name in a certificate matches a host. A wildcard must be the whole first label, and
 * stands for one label. An invalid host name matches only itself.
 */
function matches(pattern: string, host: string): boolean {
  const lower = (text: string): string => text.replace(/[A-Z]+/g, (part) => part.toLowerCase());
  const name = lower(host).replace(/\.$/, "");
  const isValid = name.split(".").every((label) => /^\w[\w-]*$/.test(label));
  const forms = isValid ? [name, name.replace(/^[^.]+\./, "*.")] : [];
  return name !== "" && [lower(host), ...forms].includes(lower(pattern));
}

function shortAddress(address: string): string {
  const url = `http://[${address}]`;
  const isIpv6 = /^[\da-f:.]+$/i.test(address) && URL.canParse(url);
  return isIpv6 ? new URL(url).hostname.slice(1, -1) : address;
}
