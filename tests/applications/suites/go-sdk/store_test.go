package store

import (
	"context"
	"errors"
	"net"
	"net/http"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/kms"
)

var (
	ctx    = context.Background()
	us, eu = Connect("us-east-1"), Connect("eu-west-1")
	key    = must(us.CreateKey(ctx, &kms.CreateKeyInput{MultiRegion: aws.Bool(true)})).KeyMetadata.KeyId
)

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func TestMain(m *testing.M) {
	must(us.ReplicateKey(ctx, &kms.ReplicateKeyInput{KeyId: key, ReplicaRegion: aws.String("eu-west-1")}))
	for {
		replica, err := eu.DescribeKey(ctx, &kms.DescribeKeyInput{KeyId: key})
		if err == nil && replica.KeyMetadata.Enabled {
			break
		}
		time.Sleep(50 * time.Millisecond)
	}
	m.Run()
}

func TestSeal(t *testing.T) {
	if err := (&Store{key, []*kms.Client{us, eu}}).Seal(ctx); err != nil {
		t.Fatal(err)
	}
}

// TestTimeouts needs a silent region. Without the plugin, it would wait for hours.
func TestTimeouts(t *testing.T) {
	backoff := retry.BackoffDelayerFunc(func(int, error) (time.Duration, error) { return time.Hour, nil })
	for name, httpClient := range map[string]kms.HTTPClient{
		"client": awshttp.NewBuildableClient().WithTimeout(time.Hour),
		"read":   awshttp.NewBuildableClient().WithReadTimeout(time.Hour),
		"header": &http.Client{Transport: &http.Transport{ResponseHeaderTimeout: time.Hour}},
	} {
		client := Connect("us-east-1", func(it *kms.Options) {
			it.HTTPClient = httpClient
			it.Retryer = retry.NewStandard(func(it *retry.StandardOptions) { it.Backoff = backoff })
		})
		err := (&Store{key, []*kms.Client{client}}).Seal(ctx)
		var exhausted *retry.MaxAttemptsError
		var network net.Error
		if !errors.As(err, &exhausted) || !errors.As(err, &network) || !network.Timeout() {
			t.Errorf("%s: %v", name, err)
		}
	}
}
