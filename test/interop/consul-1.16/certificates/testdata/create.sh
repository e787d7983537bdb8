#!/usr/bin/env bash
# Creates kinds.json.br, with a `ca`, `cert` and `key` file for each kind of certificate. The keys protect nothing.
# Needs OpenSSL 3, Go, Node and Vault (scripts/test/peers.sh) on the PATH. Afterward, record Consul again.
set -euo pipefail
here=$(cd "$(dirname "$0")" && pwd)
work=$(mktemp -d)
trap 'kill $(jobs -p) 2>/dev/null; rm -rf "$work"' EXIT
cd "$work"

# kind NAME CA_FILES CERT_FILES KEY_FILES: each list of files is joined into one file.
kind() {
  mkdir -p "kinds/$1"
  cat $2 >"kinds/$1/ca"
  cat $3 >"kinds/$1/cert"
  cat $4 >"kinds/$1/key"
}

# sign NAME SUBJECT KEY ISSUER EXTENSION...: writes NAME.pem and NAME.key. FLAGS has more flags for OpenSSL.
sign() {
  local name=$1 subject=$2 signer=(-CA "$4.pem" -CAkey "$4.key" -force_pubkey "$3.public")
  [ "$4" != self ] || signer=(-key "$3")
  cp "$3" "$name.key"
  shift 4
  printf '%s\n' "$@" >extensions
  openssl x509 -new -subj "/CN=$subject" "${signer[@]}" -days 25000 ${1:+-extfile extensions} ${FLAGS:-} -out "$name.pem"
}

key() {
  openssl genpkey -quiet -out "$1" -algorithm "$2" ${3:+-pkeyopt "$3"}
  openssl pkey -in "$1" -pubout -out "$1.public"
}
for name in ec ec-root ec-middle ec-other; do key $name EC ec_paramgen_curve:P-256; done
key rsa RSA rsa_keygen_bits:2048
key rsa-root RSA rsa_keygen_bits:2048
key rsa-1024 RSA rsa_keygen_bits:1024
key p521 EC ec_paramgen_curve:P-521

host=server.dc1.consul
names=subjectAltName=DNS:$host
both=extendedKeyUsage=serverAuth,clientAuth
ca=basicConstraints=critical,CA:true
sign root Root ec-root self $ca keyUsage=keyCertSign

# leaf NAME KEY EXTENSION...: a certificate below an ordinary root.
leaf() {
  sign leaf $host "$2" root "${@:3}"
  kind "OpenSSL: $1" root.pem leaf.pem leaf.key
}
leaf "RSA 2048" rsa $names $both keyUsage=digitalSignature,keyEncipherment
leaf "RSA 1024" rsa-1024 $names $both
leaf "P-521 without usages" p521 $names
leaf "nsCertType server" rsa $names $both nsCertType=server
leaf "nsCertType client" ec $names $both nsCertType=client,email
leaf "keyUsage without signatures" rsa $names $both keyUsage=keyEncipherment,dataEncipherment
leaf "keyUsage nonRepudiation" ec $names $both keyUsage=nonRepudiation
leaf "only a common name" ec $both
leaf "unknown critical extension" ec $names $both 1.2.3.4=critical,ASN1:NULL
FLAGS=-sha1 leaf "signed with SHA-1" ec $names $both
FLAGS="-set_serial -5" leaf "negative serial number" ec $names $both

# authority NAME KEY EXTENSION...: an ordinary certificate below such a root.
authority() {
  sign special Special "$2" self "${@:3}"
  FLAGS=${LEAF_FLAGS:-} sign leaf $host ec special $names $both
  kind "OpenSSL: $1" special.pem leaf.pem leaf.key
}
authority "CA of version 1" ec-root
authority "CA with RSA 1024" rsa-1024 $ca
authority "CA without keyCertSign" ec-root $ca keyUsage=digitalSignature
authority "CA with anyExtendedKeyUsage" ec-root $ca extendedKeyUsage=anyExtendedKeyUsage
FLAGS=-sha1 authority "CA signed with SHA-1" rsa-root $ca
LEAF_FLAGS="-sigopt rsa_padding_mode:pss -sigopt rsa_pss_saltlen:digest" authority "RSA-PSS signature" rsa-root $ca

sign renewed Root ec-root self $ca
sign leaf $host ec root $names $both authorityKeyIdentifier=keyid,issuer:always
kind "OpenSSL: CA renewed with another serial number" renewed.pem leaf.pem ec
kind "OpenSSL: renewed CA beside the original" "renewed.pem root.pem" leaf.pem ec
sign twin Root ec-other self $ca
sign leaf $host ec root $names $both authorityKeyIdentifier=none
kind "OpenSSL: two CAs with one name" "twin.pem root.pem" leaf.pem ec
sign leaf Root ec root $names $both authorityKeyIdentifier=none subjectKeyIdentifier=none
kind "OpenSSL: same subject as the CA" root.pem leaf.pem ec
sign leaf $host ec self $names $both
kind "OpenSSL: self-signed" leaf.pem leaf.pem ec

sign middle Middle ec-middle root $ca
sign leaf $host ec middle $names $both
kind "OpenSSL: chain out of order" root.pem "leaf.pem root.pem middle.pem" ec
kind "OpenSSL: missing intermediate" root.pem leaf.pem ec

sign leaf $host ec root $names $both
# edited NAME COMMAND...: ordinary files that went through a filter.
edited() {
  for file in root.pem leaf.pem ec; do "${@:2}" <$file >$file.edited; done
  kind "PEM: $1" root.pem.edited leaf.pem.edited ec.edited
}
edited "CRLF and trailing spaces" sed 's/$/ \r/'
edited "text before the blocks" sed '1i Bag Attributes\n    friendlyName: agent-1'
edited "unwrapped lines" awk '/BEGIN/ { print; next } /END/ { printf "\n" } { printf "%s", $0 }'
edited "blank lines" sed G
edited "indented content" sed '/^-/!s/^/  /'
edited "headers" sed '1a Issued-By: ops\n'
kind "PEM: headers, except in the CA file" root.pem leaf.pem.edited ec.edited
kind "PEM: key and certificate in one file" root.pem "ec leaf.pem" "leaf.pem ec"
(openssl ecparam -name prime256v1 && openssl pkey -in ec -traditional) >changed
kind "PEM: EC parameters before the key" root.pem leaf.pem changed
sed 's/PRIVATE/RSA PRIVATE/' ec >changed
kind "PEM: mislabeled key" root.pem leaf.pem changed
openssl pkey -in ec -aes128 -passout pass:secret >changed
kind "PEM: encrypted key" root.pem leaf.pem changed
sed 3d twin.pem >changed
kind "PEM: damaged certificate in the CA file" "changed root.pem" leaf.pem ec
sed 's/^/# /' twin.pem >changed
kind "PEM: commented-out certificate" "changed root.pem" "changed leaf.pem" ec
sed 's/^/# /' root.pem >changed
kind "PEM: commented-out issuer" "changed special.pem" leaf.pem ec

go run "$here/create.go"

export VAULT_ADDR=http://127.0.0.1:18279 VAULT_TOKEN=root
HOME=$work vault server -dev -dev-root-token-id=root -dev-listen-address="${VAULT_ADDR#*//}" >vault.log 2>&1 &
timeout 60 sh -c 'until grep -q "Root Token" vault.log; do sleep 0.2; done'
for path in root middle; do vault secrets enable -path=$path -max-lease-ttl=600000h pki; done
vault write -field=certificate root/root/generate/internal common_name=Root ttl=590000h >root.pem
vault write -field=csr middle/intermediate/generate/internal common_name=Middle >request
vault write -field=certificate root/root/sign-intermediate csr=@request common_name=Middle ttl=580000h >middle.pem
vault write middle/intermediate/set-signed certificate=@middle.pem

# issue NAME ISSUER CA_FILE ROLE_SETTING...: Vault's bundle has the key, the certificate and its chain.
issue() {
  vault write "$2/roles/agent" allow_any_name=true "${@:4}"
  vault write -field=certificate "$2/issue/agent" common_name=$host ttl=570000h format=pem_bundle >bundle
  kind "Vault: $1" "$3" bundle bundle
}
issue "default role" root root.pem
issue "with an intermediate" middle root.pem key_type=ec key_bits=384
issue "only the intermediate is trusted" middle middle.pem key_type=ec key_bits=256
issue "only for servers" root root.pem client_flag=false
issue "only for clients" root root.pem server_flag=false
issue "P-224" root root.pem key_type=ec key_bits=224

node - "$here/kinds.json.br" <<'PACK'
const fs = require("node:fs");
const read = (path) =>
  fs.statSync(path).isFile()
    ? fs.readFileSync(path, "utf8")
    : Object.fromEntries(fs.readdirSync(path).map((name) => [name, read(`${path}/${name}`)]));
fs.writeFileSync(process.argv[2], require("node:zlib").brotliCompressSync(JSON.stringify(read("kinds"))));
PACK
