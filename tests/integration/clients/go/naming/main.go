// Uses etcd's naming packages on the server at the first argument. Commands:
//
//	add TARGET [ID ADDR METADATA]...    registers endpoints; the metadata is given as JSON
//	list TARGET                         prints "KEY ADDR METADATA" for each endpoint, sorted
//	call URL                            keeps calling /test.Name/Get through the resolver, and prints each new response
package main

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/naming/endpoints"
	"go.etcd.io/etcd/client/v3/naming/resolver"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

func main() {
	ctx := context.Background()
	client := must(clientv3.NewFromURL(os.Args[1]))
	target := os.Args[3]
	switch os.Args[2] {
	case "add":
		manager := must(endpoints.NewManager(client, target))
		for args := range slices.Chunk(os.Args[4:], 3) {
			endpoint := endpoints.Endpoint{Addr: args[1]}
			check(json.Unmarshal([]byte(args[2]), &endpoint.Metadata))
			check(manager.AddEndpoint(ctx, target+"/"+args[0], endpoint))
		}
	case "list":
		found := must(must(endpoints.NewManager(client, target)).List(ctx))
		for _, key := range slices.Sorted(maps.Keys(found)) {
			var metadata map[string]string
			if found[key].Metadata != nil {
				check(json.Unmarshal([]byte(found[key].Metadata.(string)), &metadata))
			}
			fmt.Printf("%s %s %+q\n", key, found[key].Addr, metadata)
		}
	case "call":
		call(ctx, must(grpc.NewClient(target,
			grpc.WithResolvers(must(resolver.NewBuilder(client))),
			grpc.WithTransportCredentials(insecure.NewCredentials()))))
	}
}

func call(ctx context.Context, conn *grpc.ClientConn) {
	last := ""
	for range time.Tick(20 * time.Millisecond) {
		var response wrapperspb.StringValue
		err := conn.Invoke(ctx, "/test.Name/Get", &wrapperspb.StringValue{}, &response)
		if line := fmt.Sprintf("response=%s error=%v", response.Value, err); line != last {
			fmt.Println(line)
			last = line
		}
	}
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
