// A program with one clientv3 client: load NAME ENDPOINTS SECONDS RATE [CA-FILE], see test/suites/README.md.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

const timeout = 20 * time.Second

var (
	seconds, _ = strconv.ParseFloat(os.Args[3], 64)
	rate, _    = strconv.ParseFloat(os.Args[4], 64)
	workers    sync.WaitGroup
)

func call(what string, once func(ctx context.Context) error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	began, problem := time.Now(), ""
	if err := once(ctx); err != nil {
		problem = strings.ReplaceAll(err.Error(), "\n", " ")
	}
	fmt.Println(what, began.UnixMilli(), float64(time.Since(began).Microseconds())/1000, problem)
}

// worker does the same again and again, without a pause or at the rate.
func worker(what string, once func(ctx context.Context) error) {
	workers.Add(1)
	go func() {
		defer workers.Done()
		for began := time.Now(); time.Since(began).Seconds() < seconds; {
			next := time.Now()
			if rate > 0 {
				next = next.Add(time.Duration(float64(time.Second) / rate))
			}
			call(what, once)
			time.Sleep(time.Until(next))
		}
	}()
}

func expect(ok bool, format string, values ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf("wrong answer: "+format, values...)
}

func main() {
	name := os.Args[1]
	config := clientv3.Config{Endpoints: strings.Split(os.Args[2], ","), DialTimeout: timeout}
	if len(os.Args) > 5 {
		pem, err := os.ReadFile(os.Args[5])
		if err != nil {
			panic(err)
		}
		roots := x509.NewCertPool()
		roots.AppendCertsFromPEM(pem)
		config.TLS = &tls.Config{RootCAs: roots}
	}
	client, err := clientv3.New(config)
	if err != nil {
		panic(err)
	}
	defer client.Close()

	for _, size := range []int{1, 1 << 10, 8 << 10, 64 << 10, 1 << 20} {
		key := fmt.Sprintf("%s/size/%d", name, size)
		call("write", func(ctx context.Context) error {
			_, err := client.Put(ctx, key, strings.Repeat("x", size))
			return err
		})
		worker("read", func(ctx context.Context) error {
			got, err := client.Get(ctx, key)
			if err != nil {
				return err
			}
			return expect(len(got.Kvs) == 1 && len(got.Kvs[0].Value) == size, "%s", key)
		})
	}
	for i := range 3 {
		key := fmt.Sprintf("%s/write/%d", name, i)
		worker("write", func(ctx context.Context) error {
			_, err := client.Put(ctx, key, strings.Repeat("x", 100))
			return err
		})
	}

	worker("transaction", func(ctx context.Context) error {
		key := name + "/counter"
		got, err := client.Get(ctx, key)
		if err != nil {
			return err
		}
		count, revision := 0, int64(0)
		if len(got.Kvs) > 0 {
			count, _ = strconv.Atoi(string(got.Kvs[0].Value))
			revision = got.Kvs[0].ModRevision
		}
		done, err := client.Txn(ctx).
			If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
			Then(clientv3.OpPut(key, strconv.Itoa(count+1)), clientv3.OpGet(key)).
			Else(clientv3.OpGet(key)).
			Commit()
		if err != nil {
			return err
		}
		return expect(done.Succeeded && len(done.Responses) == 2, "nobody else writes %s", key)
	})

	for i := range 2 {
		key, count := fmt.Sprintf("%s/watch/%d", name, i), 0
		worker("watch", func(ctx context.Context) error {
			before, err := client.Get(ctx, key)
			if err != nil {
				return err
			}
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			// A member may be behind: without a revision the watch could begin with the last write.
			events := client.Watch(ctx, key, clientv3.WithRev(before.Header.Revision+1))
			count++
			value := strconv.Itoa(count)
			if _, err := client.Put(ctx, key, value); err != nil {
				return err
			}
			seen, ok := <-events
			if !ok {
				return fmt.Errorf("the watch ended")
			}
			if err := seen.Err(); err != nil {
				return err
			}
			return expect(string(seen.Events[0].Kv.Value) == value, "%s became %s, the watch says %s", key, value, seen.Events[0].Kv.Value)
		})
	}

	worker("lease", func(ctx context.Context) error {
		lease, err := client.Grant(ctx, 30)
		if err != nil {
			return err
		}
		key := name + "/leased"
		if _, err := client.Put(ctx, key, "", clientv3.WithLease(lease.ID)); err != nil {
			return err
		}
		if _, err := client.KeepAliveOnce(ctx, lease.ID); err != nil {
			return err
		}
		if _, err := client.Revoke(ctx, lease.ID); err != nil {
			return err
		}
		got, err := client.Get(ctx, key)
		if err != nil {
			return err
		}
		return expect(len(got.Kvs) == 0, "%s outlived its lease", key)
	})
	var held *clientv3.LeaseGrantResponse
	call("lease", func(ctx context.Context) (err error) {
		held, err = client.Grant(ctx, 60)
		return err
	})
	worker("keep-alive", func(ctx context.Context) error {
		kept, err := client.KeepAliveOnce(ctx, held.ID)
		if err != nil {
			return err
		}
		return expect(kept.TTL == 60, "%d s are left", kept.TTL)
	})

	var holders atomic.Int32
	for range 2 {
		worker("lock", func(ctx context.Context) error {
			session, err := concurrency.NewSession(client, concurrency.WithTTL(10))
			if err != nil {
				return err
			}
			defer session.Close()
			mutex := concurrency.NewMutex(session, name+"/lock")
			if err := mutex.Lock(ctx); err != nil {
				return err
			}
			alone := holders.Add(1) == 1
			_, err = client.Put(ctx, name+"/guarded", "x")
			holders.Add(-1)
			if err := errors.Join(err, mutex.Unlock(ctx)); err != nil {
				return err
			}
			return expect(alone, "two hold the lock")
		})
	}
	workers.Wait()
}
