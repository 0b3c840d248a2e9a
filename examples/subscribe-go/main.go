// Prints the keys under app/ after each change. Arguments: the host:port of each member.
package main

import (
	"context"
	"fmt"
	"log"
	"math"
	"os"
	"time"

	pb "example.com/subscribe/nightjar/v1"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

func main() {
	endpoints := os.Args[1:]
	if len(endpoints) == 0 {
		endpoints = []string{"localhost:2379"}
	}
	config := map[string]string{}
	request := &pb.SubscribeRequest{Ranges: []*pb.KeyRange{{Key: []byte("app/"), RangeEnd: []byte("app0")}}}
	for i := 0; ; i++ {
		switch err := subscribe(endpoints[i%len(endpoints)], request, config); status.Code(err) {
		case codes.Unavailable, codes.ResourceExhausted, codes.Canceled, codes.Internal:
			time.Sleep(time.Second)
		default:
			log.Fatal(err)
		}
	}
}

// subscribe updates config and the request's resume token until the stream fails.
func subscribe(endpoint string, request *pb.SubscribeRequest, config map[string]string) error {
	conn, err := grpc.NewClient(endpoint,
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}))
	if err != nil {
		return err
	}
	defer conn.Close()
	ctx := metadata.AppendToOutgoingContext(context.Background(), "hasleader", "true")
	stream, err := pb.NewSubscriptionClient(conn).Subscribe(ctx, request, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err != nil {
		return err
	}

	var staged []*pb.Event
	reset := false
	for {
		response, err := stream.Recv()
		if err != nil {
			return err
		}
		if response.GetReset_() != nil {
			staged, reset, request.ResumeToken = nil, true, ""
		}
		for _, kv := range response.GetSnapshot().GetKvs() {
			staged = append(staged, &pb.Event{Kv: kv})
		}
		staged = append(staged, response.GetChanges().GetEvents()...)
		if response.ResumeToken == "" {
			continue
		}
		if reset {
			clear(config)
		}
		for _, event := range staged {
			if event.Type == pb.Event_DELETE {
				delete(config, string(event.Kv.Key))
			} else {
				config[string(event.Kv.Key)] = string(event.Kv.Value)
			}
		}
		if reset || len(staged) > 0 {
			fmt.Println(response.ResumeRevision, config)
		}
		staged, reset, request.ResumeToken = nil, false, response.ResumeToken
	}
}
