// Usage: writer ENDPOINTS CA-FILE USER PASSWORD
//
// Puts one key after the other with etcd's own client. For each acknowledged write it prints the key and the time in ms.
package main

import (
	"context"
	"fmt"
	"log"
	"os"
	"strings"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

func main() {
	tls, err := transport.TLSInfo{TrustedCAFile: os.Args[2]}.ClientConfig()
	if err != nil {
		log.Fatal(err)
	}
	client, err := clientv3.New(clientv3.Config{
		Endpoints: strings.Split(os.Args[1], ","), TLS: tls, Username: os.Args[3], Password: os.Args[4],
	})
	if err != nil {
		log.Fatal(err)
	}
	for i := 0; ; i++ {
		key := fmt.Sprintf("written/%d", i)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		if _, err := client.Put(ctx, key, "value"); err == nil {
			fmt.Println(key, time.Now().UnixMilli())
		}
		cancel()
		time.Sleep(20 * time.Millisecond)
	}
}
