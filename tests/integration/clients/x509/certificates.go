package main

// Certificates are encoded by hand, because x509.CreateCertificate refuses to make many of the invalid ones.

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/ed25519"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"encoding/asn1"
	"net"
	"net/netip"
	"slices"
	"time"
)

const email, dns, uri, ip = 0x81, 0x82, 0x86, 0x87

var (
	fastKeys = []crypto.Signer{newRSAKey(), newRSAKey(), newRSAKey(), newRSAKey()}
	slowKeys = []crypto.Signer{
		must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader)),
		must(ecdsa.GenerateKey(elliptic.P384(), rand.Reader)),
		ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)),
	}
	null = der(asn1.TagNull)
)

func newRSAKey() crypto.Signer { return must(rsa.GenerateKey(rand.Reader, 1024)) }

type entity struct {
	name []byte
	key  crypto.Signer
}

func (c *chain) newEntity(commonName string) entity {
	tag := pick[byte](asn1.TagUTF8String, asn1.TagPrintableString)
	if c.vary(fields, 12) {
		tag = pick[byte](tag, asn1.TagIA5String, asn1.TagT61String, asn1.TagBMPString, asn1.TagNumericString, asn1.TagGeneralString)
		commonName += pick("", "_", "*", "é", "\xff")
	}
	if tag == asn1.TagGeneralString {
		c.Lenient = true // Go ignores a value of this type, whereas the JDK would decode it to a user name
	}
	e := entity{sequence(der(0x31, sequence(oid(2, 5, 4, 3), c.mutate(text(tag, commonName))))), pick(fastKeys...)}
	if c.vary(fields, 6) {
		e.key = pick(slowKeys...)
	}
	return e
}

func (c *chain) issue(subject, issuer entity, isCA bool) []byte {
	version, extensions := der(0xa0, marshal(2)), der(0xa3, sequence(c.extensions(isCA)...))
	if c.vary(fields, 12) {
		version, extensions = nil, nil
	}
	serial := 1 + random.Intn(1<<30)
	if c.vary(fields, 20) {
		serial = pick(0, -serial)
	}
	from, until := now.AddDate(-1, 0, 0), now.AddDate(pick(1, 30), 0, 0)
	if c.vary(fields, 5) || c.vary(topology, 4) {
		*pick(&from, &until) = now.Add(pick(-time.Second, 0, time.Second))
	}
	if c.vary(topology, 15) {
		issuer.key = pick(fastKeys...)
	}
	algorithm, hash := c.algorithm(issuer.key)
	body := sequence(version, marshal(serial), algorithm, issuer.name, sequence(marshal(from), marshal(until)),
		subject.name, must(x509.MarshalPKIXPublicKey(subject.key.Public())), extensions)
	signature := must(crypto.SignMessage(issuer.key, rand.Reader, body, hash))
	if c.vary(fields, 20) {
		signature[random.Intn(60)] ^= 1 << random.Intn(8)
	}
	return sequence(body, algorithm, der(asn1.TagBitString, []byte{0}, signature))
}

func (c *chain) algorithm(key crypto.Signer) ([]byte, crypto.SignerOpts) {
	switch key.(type) {
	case ed25519.PrivateKey:
		return sequence(oid(1, 3, 101, 112)), crypto.Hash(0)
	case *ecdsa.PrivateKey:
		i := random.Intn(4)
		return sequence(oid(1, 2, 840, 10045, 4, 3, 1+i)), crypto.SHA224 + crypto.Hash(i)
	}
	if c.vary(fields, 10) {
		salt, sha256 := pick(32, 32, 24), sequence(oid(2, 16, 840, 1, 101, 3, 4, 2, 1), null)
		parameters := sequence(der(0xa0, sha256), der(0xa1, sequence(pkcs1(8), sha256)), der(0xa2, marshal(salt)))
		return sequence(pkcs1(10), parameters), &rsa.PSSOptions{SaltLength: salt, Hash: crypto.SHA256}
	}
	id := 11
	if c.vary(fields, 10) {
		id = pick(5, 12, 13, 14)
	}
	hashes := map[int]crypto.Hash{5: crypto.SHA1, 11: crypto.SHA256, 12: crypto.SHA384, 13: crypto.SHA512, 14: crypto.SHA224}
	return sequence(pkcs1(id), null), hashes[id]
}

func (c *chain) extensions(isCA bool) (all [][]byte) {
	addAny := func(id []byte, critical bool, value []byte) {
		all = append(all, sequence(id, optional(critical, marshal(true)), der(asn1.TagOctetString, c.mutate(value))))
	}
	add := func(id int, value []byte) { addAny(oid(2, 5, 29, id), chance(4), value) }
	harmless := func() bool { return c.vary(encoding, 4) }

	if !c.vary(usages, 15) {
		add(19, sequence(optional(isCA != c.vary(usages, 15), marshal(true)),
			optional(c.vary(usages, 3) || c.vary(topology, 5), marshal(pick(-1, 0, 0, 1, 1, 2, 2, 3, 300)))))
	}
	if c.vary(usages, 4) {
		add(15, der(asn1.TagBitString, pick([]byte{1, 6}, []byte{7, 0x80}, []byte{0}, []byte{7, 0, 0x80}, []byte{6, 0, 0x40})))
	} else {
		add(15, der(asn1.TagBitString, []byte{2, 0x84}))
	}
	if c.vary(usages, 3) {
		add(37, sequence(some(func() []byte { return pick(pkix(3, 1), pkix(3, 2), pkix(3, 2), pkix(3, 3), oid(2, 5, 29, 37, 0)) })))
	} else if harmless() {
		add(37, sequence(pkix(3, 1), pkix(3, 2)))
	}
	if c.vary(names, 1) && (!isCA || chance(6)) {
		add(17, sequence(some(c.alternativeName)))
	} else if !isCA {
		add(17, sequence(text(dns, "db.example.com"),
			optional(harmless(), text(uri, "spiffe://u@example.com:1/a%20b?c#d")), optional(harmless(), text(email, "a.b@example.com"))))
	}
	if c.vary(names, 3) || c.vary(encoding, 8) {
		which := random.Intn(3)
		add(30, sequence(optional(which != 0, der(0xa0, some(subtree))), optional(which != 1, der(0xa1, some(subtree)))))
	}

	policy := func() []byte { return pick(oid(1, 2, 1), oid(1, 2, 2), oid(1, 2, 3)) }
	anyPolicy := oid(2, 5, 29, 32, 0)
	if c.vary(policies, 1) && !chance(10) || harmless() {
		add(32, sequence(optional(!chance(4), sequence(policy())), optional(chance(10), sequence(policy())), optional(chance(2), sequence(anyPolicy))))
	}
	if c.vary(policies, 3) || harmless() {
		add(33, sequence(some(func() []byte { return sequence(policy(), policy()) }), optional(chance(15), sequence(anyPolicy, policy()))))
	}
	if c.vary(policies, 2) || c.vary(encoding, 8) {
		skip := func(tag byte) []byte { return optional(!chance(3), der(tag, []byte{pick[byte](0, 0, 1, 2, 3, 0xff)})) }
		add(36, sequence(skip(0x80), skip(0x81)))
	}
	if c.vary(policies, 4) || harmless() {
		add(54, marshal(random.Intn(3)))
	}

	location := text(uri, "http://ca/")
	for _, other := range [][2][]byte{
		{oid(2, 5, 29, 14), text(asn1.TagOctetString, pick("a", "b"))},
		{oid(2, 5, 29, 35), sequence(text(0x80, pick("a", "b")))},
		{oid(2, 5, 29, 31), sequence(sequence(der(0xa0, der(0xa0, location))))},
		{pkix(1, 1), sequence(sequence(pkix(48, 1), location))},
		{oid(1, 2, 3, 4), null},
	} {
		if harmless() || c.vary(fields, 5) || c.vary(topology, 3) {
			addAny(other[0], c.vary(fields, 8), other[1])
		}
	}
	if c.vary(fields, 40) {
		all = append(all, pick(all...))
	}
	return all
}

func domain() string {
	if chance(10) {
		return pick("", ".", "example.com.", "a..com", "a b.com", "é.com", "10.1.2.3", "*", "*b.example.com", "a_b.example.com")
	}
	return pick("example.com", "db.example.com", "DB.Example.COM", "a.db.example.com", "*.example.com", "badexample.com", "com", "other.org")
}

func mailbox() string {
	if chance(5) {
		return pick("", "@", `"a"@`, `\a@`, `"a@b"@`, "a@b@", ".a@", "a..b@", "a b@", `"a@`) + domain()
	}
	return pick("a@", "a@", "A@") + domain()
}

func (c *chain) alternativeName() []byte {
	address := netip.MustParseAddr(pick("10.1.2.3", "10.2.0.1", "192.168.0.1", "fd00::1", "::1")).AsSlice()
	start, host, end := pick("spiffe://", "https://u@", "//"), domain(), pick("", "/a", ":80/a?b#c")
	if host == "" && end != "" && end[0] == ':' {
		c.Lenient = true // below name constraints, Go rejects a URI without a host only if it has no port either
	}
	link := start + host + end
	if chance(5) {
		link = pick("urn:a:b", "a/b", ":a", "1:a", "https://[::1]/", "https://a:b/", "https://a/%zz", "https://a/b c", "file:///a")
	}
	if chance(25) {
		return der(ip, net.ParseIP("::ffff:10.1.2.3"))
	}
	if chance(12) {
		return pick(der(ip, address[1:]), der(0x88, []byte{42, 3}))
	}
	return pick(text(dns, domain()), text(dns, domain()), text(email, mailbox()), text(uri, link), der(ip, address))
}

func subtree() []byte {
	prefix := netip.MustParsePrefix(pick("10.0.0.0/8", "10.1.0.0/16", "10.1.2.3/32", "0.0.0.0/0", "fd00::/8", "::/0"))
	address, mask := prefix.Addr().AsSlice(), net.CIDRMask(prefix.Bits(), prefix.Addr().BitLen())
	if chance(20) {
		return sequence(pick(der(ip, address), der(ip, address, address), der(0x88, []byte{42, 3})))
	}
	base := pick("", "", ".") + domain()
	return sequence(pick(text(dns, base), text(dns, base), text(email, pick(base, mailbox())), text(uri, base), der(ip, address, mask)))
}

// mutate changes at most one value of a chain.
func (c *chain) mutate(value []byte) []byte {
	if c.mutated || c.focus != encoding || !chance(10) {
		return value
	}
	c.mutated, c.Lenient = true, true
	value = slices.Clone(value)
	at := random.Intn(len(value))
	switch random.Intn(8) {
	case 0:
		return value[:at]
	case 1:
		return slices.Insert(value, at+1, pick[byte](0, 0x81))
	case 2, 3:
		value[at] = pick([]byte("\x00\x80\xff .:@%/[\\")...)
	default:
		value[at] ^= 1 << random.Intn(8)
	}
	return value
}

func some(element func() []byte) (all []byte) {
	for range pick(0, 1, 1, 1, 1, 2, 2, 2, 3, 3) {
		all = append(all, element()...)
	}
	return all
}

func optional(present bool, value []byte) []byte {
	if present {
		return value
	}
	return nil
}

func der(tag byte, parts ...[]byte) []byte {
	encoded := marshal(slices.Concat(parts...))
	encoded[0] = tag
	return encoded
}

func marshal(value any) []byte           { return must(asn1.Marshal(value)) }
func sequence(parts ...[]byte) []byte    { return der(0x30, parts...) }
func text(tag byte, value string) []byte { return der(tag, []byte(value)) }
func oid(arcs ...int) []byte             { return marshal(asn1.ObjectIdentifier(arcs)) }
func pkcs1(id int) []byte                { return oid(1, 2, 840, 113549, 1, 1, id) }
func pkix(group, id int) []byte          { return oid(1, 3, 6, 1, 5, 5, 7, group, id) }
