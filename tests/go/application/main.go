// Command application uses the AWS SDK's default configuration, as an application that knows nothing
// of Meridian does. It runs under "meridian test".
package main

import (
	"context"
	"fmt"
	"log"
	"strings"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/kms"
)

func main() {
	ctx := context.Background()
	cfg, err := config.LoadDefaultConfig(ctx, config.WithRegion("eu-west-1"))
	if err != nil {
		log.Fatal(err)
	}
	client := kms.NewFromConfig(cfg)
	// A failing test must not call AWS.
	if endpoint := aws.ToString(client.Options().BaseEndpoint); !strings.HasPrefix(endpoint, "http://127.0.0.1:") {
		log.Fatalf("the SDK has the endpoint %q", endpoint)
	}
	created, err := client.CreateKey(ctx, &kms.CreateKeyInput{})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(*created.KeyMetadata.Arn)
}
