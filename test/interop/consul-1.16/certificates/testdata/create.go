// Writes the kinds of certificates that come from crypto/x509. create.sh runs it.
package main

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"fmt"
	"os"
	"time"
)

type cert = x509.Certificate

type pair struct {
	*cert
	key crypto.Signer
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func year(number int) time.Time { return time.Date(number, 1, 1, 0, 0, 0, 0, time.UTC) }
func newKey() crypto.Signer     { return must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)) }
func expired(c *cert)           { c.NotAfter = year(2021) }

// Without an issuer, the certificate is self-signed.
func sign(template *cert, key crypto.Signer, issuer *pair, changes []func(*cert)) *pair {
	template.NotBefore, template.NotAfter = year(2020), year(2095)
	template.BasicConstraintsValid = true
	for _, change := range changes {
		change(template)
	}
	if issuer == nil {
		issuer = &pair{template, key}
	}
	der := must(x509.CreateCertificate(rand.Reader, template, issuer.cert, key.Public(), issuer.key))
	return &pair{must(x509.ParseCertificate(der)), key}
}

func authority(name string, key crypto.Signer, issuer *pair, changes ...func(*cert)) *pair {
	template := &cert{Subject: pkix.Name{CommonName: name}, IsCA: true, KeyUsage: x509.KeyUsageCertSign}
	return sign(template, key, issuer, changes)
}

func leaf(key crypto.Signer, issuer *pair, changes ...func(*cert)) *pair {
	return sign(&cert{
		Subject:     pkix.Name{CommonName: "server.dc1.consul"},
		DNSNames:    []string{"server.dc1.consul"},
		KeyUsage:    x509.KeyUsageDigitalSignature,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth},
	}, key, issuer, changes)
}

func encode(pairs ...*pair) (text []byte) {
	for _, one := range pairs {
		text = append(text, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: one.Raw})...)
	}
	return text
}

func kind(name string, ca []byte, chain ...*pair) {
	directory := "kinds/Go: " + name
	key := &pem.Block{Type: "PRIVATE KEY", Bytes: must(x509.MarshalPKCS8PrivateKey(chain[0].key))}
	check(os.MkdirAll(directory, 0o700))
	check(os.WriteFile(directory+"/ca", ca, 0o600))
	check(os.WriteFile(directory+"/cert", encode(chain...), 0o600))
	check(os.WriteFile(directory+"/key", pem.EncodeToMemory(key), 0o600))
}

func main() {
	other := authority("Ordinary", newKey(), nil)
	kind("ordinary", encode(other), leaf(newKey(), other))

	key, root := newKey(), authority("Root", newKey(), nil)
	ca := encode(root)
	_, edwards, err := ed25519.GenerateKey(rand.Reader)
	check(err)
	kind("Ed25519", ca, leaf(edwards, root))
	kind("expired", ca, leaf(key, root, expired))
	kind("wildcard without a subject", ca, leaf(key, root, func(c *cert) {
		c.Subject, c.DNSNames = pkix.Name{}, []string{"*.dc1.consul"}
	}))
	kind("anyExtendedKeyUsage", ca, leaf(key, root, func(c *cert) {
		c.ExtKeyUsage = []x509.ExtKeyUsage{x509.ExtKeyUsageAny}
	}))
	kind("1,000 names", ca, leaf(key, root, func(c *cert) {
		for number := range 999 {
			c.DNSNames = append(c.DNSNames, fmt.Sprintf("node-%d.dc1.consul", number))
		}
	}))

	plain := leaf(key, root)
	kind("expired CA beside its renewal", encode(authority("Root", root.key, nil, expired), root), plain)
	kind("expired cross-signature", ca, plain, authority("Root", root.key, other, expired))
	kind("CA renewed with another key ID", encode(authority("Root", root.key, nil, func(c *cert) {
		c.SubjectKeyId = []byte{1, 2, 3, 4}
	})), plain)

	for name, domain := range map[string]string{"met": "consul", "violated": "example.com"} {
		middle := authority("Middle", newKey(), root, func(c *cert) { c.PermittedDNSDomains = []string{domain} })
		kind("name constraint "+name, ca, leaf(key, middle), middle)
	}

	middle := authority("Middle", newKey(), root)
	stale := authority("Middle", middle.key, root, expired)
	kind("expired intermediate in the CA file", encode(stale, root), leaf(key, middle), middle)
}
