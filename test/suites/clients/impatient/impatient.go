// Gives up calls with gRPC for Go. test/e2e/interop/impatient-clients.test.ts describes the program.
package main

import (
	"context"
	"fmt"
	"os"
	"strconv"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func main() {
	security := insecure.NewCredentials()
	if len(os.Args) > 3 {
		security = must(credentials.NewClientTLSFromFile(os.Args[3], ""))
	}
	connection := must(grpc.NewClient(os.Args[1], grpc.WithTransportCredentials(security)))
	kv, key := pb.NewKVClient(connection), []byte("a")
	watch := func() (pb.Watch_WatchClient, context.CancelFunc) {
		ctx, cancel := context.WithCancel(context.Background())
		stream := must(pb.NewWatchClient(connection).Watch(ctx))
		create := &pb.WatchRequest_CreateRequest{CreateRequest: &pb.WatchCreateRequest{Key: key}}
		must(0, stream.Send(&pb.WatchRequest{RequestUnion: create}))
		return stream, cancel
	}

	lasting, _ := watch()
	must(lasting.Recv())
	for round := range must(strconv.Atoi(os.Args[2])) {
		_, cancel := watch()
		cancel()
		for timeout := time.Microsecond; timeout < 5*time.Millisecond; timeout *= 4 {
			ctx, cancel := context.WithTimeout(context.Background(), timeout)
			kv.Range(ctx, &pb.RangeRequest{Key: key})
			cancel()
		}
		other, cancel := watch()
		must(other.Recv())
		if round%2 == 0 {
			other.CloseSend()
		}
		go cancel()
		must(kv.Put(context.Background(), &pb.PutRequest{Key: key}))
		must(lasting.Recv())
	}
	fmt.Println("the watch had every event")
}
