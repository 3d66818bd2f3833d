// Reads chains as JSON and prints, one a line, the roles in which Go's crypto/x509 accepts each leaf.
package main

import (
	"crypto/x509"
	"encoding/json"
	"encoding/pem"
	"fmt"
	"os"
)

type chain struct{ Ca, Cert, Host string }

func accepts(c chain, host string, usage x509.ExtKeyUsage) bool {
	block, rest := pem.Decode([]byte(c.Cert))
	leaf, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return false
	}
	roots, intermediates := x509.NewCertPool(), x509.NewCertPool()
	roots.AppendCertsFromPEM([]byte(c.Ca))
	intermediates.AppendCertsFromPEM(rest)
	_, err = leaf.Verify(x509.VerifyOptions{
		DNSName: host, Roots: roots, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{usage},
	})
	return err == nil
}

func main() {
	var chains []chain
	if err := json.NewDecoder(os.Stdin).Decode(&chains); err != nil {
		panic(err)
	}
	verdicts := map[[2]bool]string{{true, true}: "both", {true, false}: "server", {false, true}: "client", {}: "none"}
	for _, c := range chains {
		fmt.Println(verdicts[[2]bool{accepts(c, c.Host, x509.ExtKeyUsageServerAuth), accepts(c, "", x509.ExtKeyUsageClientAuth)}])
	}
}
