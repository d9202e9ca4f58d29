// Command watchreplica replicates a key, and waits for the replica. Its argument is the timeout in seconds.
package main

import (
	"context"
	"log"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
	pb "meridian.invalid/stories/gen/meridian/v1"
)

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

func main() {
	ctx, cancel := context.WithTimeout(context.Background(), must(time.ParseDuration(os.Args[1]+"s")))
	defer cancel()
	us := metadata.AppendToOutgoingContext(ctx, "x-meridian-region", "us-east-1")
	eu := metadata.AppendToOutgoingContext(ctx, "x-meridian-region", "eu-west-1")
	plaintext := grpc.WithTransportCredentials(insecure.NewCredentials())
	connection := must(grpc.NewClient(os.Getenv("MERIDIAN_GRPC_TARGET"), plaintext))
	kms := pb.NewKeyManagementClient(connection)

	key := must(kms.CreateKey(us, &pb.CreateKeyRequest{MultiRegion: proto.Bool(true)})).KeyMetadata.KeyId
	must(kms.ReplicateKey(us, &pb.ReplicateKeyRequest{KeyId: key, ReplicaRegion: proto.String("eu-west-1")}))
	request := &pb.WatchKeySetRequest{KeyId: key, WaitForKey: proto.Bool(true)}
	states := must(pb.NewKeySetsClient(connection).WatchKeySet(eu, request))
	for {
		if must(states.Recv()).KeyState == "Enabled" {
			return
		}
	}
}
