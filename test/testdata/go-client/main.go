// etcd's Go client with its default options, under the control of a test (test/support/clients/go-client.ts).
// Arguments: the endpoints, a user and a password. Each line of the input is a command, and each line of the output is a result.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

type command struct {
	ID, TimeoutMs  int
	Op, Key, Value string
	RequireLeader  bool
}

func (c command) report(result any) {
	line, _ := json.Marshal([]any{c.ID, fmt.Sprint(result)})
	fmt.Println(string(line))
}

// takeTurns holds a lock again and again, until the context ends.
func (c command) takeTurns(ctx context.Context, client *clientv3.Client) error {
	session, err := concurrency.NewSession(client)
	if err != nil {
		return err
	}
	c.report("created")
	for mutex := concurrency.NewMutex(session, c.Key); ctx.Err() == nil; {
		err := mutex.Lock(ctx)
		time.Sleep(200 * time.Millisecond)
		if err == nil {
			c.report("turn")
			mutex.Unlock(context.Background())
		}
	}
	return nil
}

func (c command) run(client *clientv3.Client) (err error) {
	ctx := context.Background()
	if c.TimeoutMs > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(c.TimeoutMs)*time.Millisecond)
		defer cancel()
	}
	if c.RequireLeader {
		ctx = clientv3.WithRequireLeader(ctx)
	}
	switch c.Op {
	case "put":
		_, err = client.Put(ctx, c.Key, c.Value)
	case "get":
		_, err = client.Get(ctx, c.Key)
	case "serializable":
		_, err = client.Get(ctx, c.Key, clientv3.WithSerializable())
	case "members":
		_, err = client.MemberList(ctx, clientv3.WithSerializable())
	case "renew":
		var lease *clientv3.LeaseGrantResponse
		if lease, err = client.Grant(ctx, 600); err == nil {
			_, err = client.KeepAliveOnce(ctx, lease.ID)
		}
	case "session":
		var session *concurrency.Session
		if session, err = concurrency.NewSession(client); err == nil {
			// The client gives a lease up after 5 s unless its first renewal is answered.
			renewals, _ := client.KeepAlive(ctx, session.Lease())
			<-renewals
			c.report("created")
			<-session.Done()
		}
	case "hold":
		var session *concurrency.Session
		if session, err = concurrency.NewSession(client, concurrency.WithTTL(20)); err == nil {
			_, err = client.Put(ctx, c.Key, c.Value, clientv3.WithLease(session.Lease()))
		}
	case "lock":
		err = c.takeTurns(ctx, client)
	case "replay":
		watcher := clientv3.NewWatcher(client)
		defer watcher.Close()
		response := <-watcher.Watch(ctx, c.Key, clientv3.WithRev(1))
		if err = response.Err(); err == nil && len(response.Events) == 0 {
			err = errors.New("no event")
		}
	case "watch":
		// A watcher of its own has its own stream, which goes to the next endpoint.
		for response := range clientv3.NewWatcher(client).Watch(ctx, c.Key, clientv3.WithCreatedNotify()) {
			if err = response.Err(); response.Created {
				c.report("created")
			} else if response.IsProgressNotify() {
				c.report("progress")
			}
			for _, event := range response.Events {
				c.report(string(event.Kv.Value))
			}
		}
	}
	return err
}

func main() {
	config := clientv3.Config{Endpoints: strings.Split(os.Args[1], ","), Username: os.Args[2], Password: os.Args[3]}
	client, err := clientv3.New(config)
	// The first login fails if it meets an election, or a proxy that is still starting.
	for ; err != nil; client, err = clientv3.New(config) {
		fmt.Fprintln(os.Stderr, err)
		time.Sleep(time.Second)
	}
	for input := json.NewDecoder(os.Stdin); ; {
		var c command
		if input.Decode(&c) != nil {
			return
		}
		go func() {
			if err := c.run(client); err != nil {
				c.report(err)
			} else {
				c.report("ok")
			}
		}()
	}
}
