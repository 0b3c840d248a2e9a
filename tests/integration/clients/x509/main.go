// Generates random certificate chains and prints each with the verdict of crypto/x509, one JSON object per line.
// Arguments: SEED COUNT. The seed determines everything except the key material.
package main

import (
	"crypto/x509"
	"encoding/json"
	"log"
	"math/rand"
	"os"
	"strconv"
	"time"
)

var (
	now    = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	random *rand.Rand
)

type chain struct {
	Roots     [][]byte `json:"roots"`
	Presented [][]byte `json:"presented"` // the leaf comes first
	Host      string   `json:"host"`      // empty for a client's chain
	Lenient   bool     `json:"lenient"`   // whether Go may overlook a defect, so that only a rejection is binding
	Error     string   `json:"error"`     // empty if the chain is valid

	focus   aspect
	mutated bool
}

// Each chain varies one aspect often and the others rarely, so that one defect seldom hides another.
type aspect int

const (
	topology aspect = iota
	fields
	usages
	names
	policies
	encoding
	aspects
)

func (c *chain) vary(a aspect, oneIn int) bool {
	if a != c.focus {
		oneIn *= 25
	}
	return chance(oneIn)
}

func main() {
	random = rand.New(rand.NewSource(must(strconv.ParseInt(os.Args[1], 10, 64))))
	out := json.NewEncoder(os.Stdout)
	for range must(strconv.Atoi(os.Args[2])) {
		c := generate()
		if err := c.verify(); err != nil {
			c.Error = err.Error()
		}
		if err := out.Encode(c); err != nil {
			log.Fatal(err)
		}
	}
}

func generate() *chain {
	c := &chain{focus: aspect(random.Intn(int(aspects)))}
	if chance(4) {
		c.Host = "db.example.com"
		if c.vary(names, 2) {
			c.Host = pick("DB.example.com.", "example.com", "a.db.example.com", "a_b.example.com", "10.1.2.3", "fd00::1")
		}
	}
	authorities := []entity{c.newEntity("root")}
	last := authorities[0]
	c.Roots = append(c.Roots, c.issue(last, last, true))
	var intermediates [][]byte
	for i := range random.Intn(4) {
		next := c.newEntity("ca" + strconv.Itoa(i))
		if chance(8) {
			next.name = last.name // a key rollover
		}
		if !c.vary(topology, 4) {
			intermediates = append(intermediates, c.issue(next, last, true))
		}
		authorities, last = append(authorities, next), next
	}
	for range 5 { // cross-signed and reissued certificates, which can form loops
		if c.vary(topology, 2) {
			pool := pick(&intermediates, &intermediates, &intermediates, &c.Roots)
			*pool = append(*pool, c.issue(pick(authorities...), pick(authorities...), true))
		}
	}
	c.Presented = [][]byte{c.issue(c.newEntity(pick("user", "other.org")), last, c.vary(usages, 8))}
	for _, i := range random.Perm(len(intermediates)) {
		c.Presented = append(c.Presented, intermediates[i])
	}
	if c.vary(topology, 6) {
		c.Roots[0] = pick(c.Presented...)
	}
	return c
}

// verify does what crypto/tls does with the certificates of a handshake.
func (c *chain) verify() error {
	options := x509.VerifyOptions{
		Roots: x509.NewCertPool(), Intermediates: x509.NewCertPool(), CurrentTime: now, DNSName: c.Host,
	}
	if c.Host == "" {
		options.KeyUsages = []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}
	}
	for _, encoded := range c.Roots {
		if root, err := x509.ParseCertificate(encoded); err == nil {
			options.Roots.AddCert(root)
		} else if len(c.Roots) == 1 {
			return err
		}
	}
	var leaf *x509.Certificate
	for _, encoded := range c.Presented {
		certificate, err := x509.ParseCertificate(encoded)
		if err != nil {
			return err
		}
		if leaf == nil {
			leaf = certificate
		} else {
			options.Intermediates.AddCert(certificate)
		}
	}
	_, err := leaf.Verify(options)
	return err
}

func chance(oneIn int) bool { return random.Intn(oneIn) == 0 }

func pick[T any](values ...T) T { return values[random.Intn(len(values))] }

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}
