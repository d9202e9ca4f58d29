// Package store has one planted mistake: both regions share one deadline.
package store

import (
	"context"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kms"
)

// Connect does without the SDK's config package, which takes long to compile.
func Connect(region string, options ...func(*kms.Options)) *kms.Client {
	credentials := func(context.Context) (aws.Credentials, error) {
		return aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"}, nil
	}
	return kms.New(kms.Options{
		Region:       region,
		BaseEndpoint: aws.String(os.Getenv("AWS_ENDPOINT_URL_KMS")),
		Credentials:  aws.CredentialsProviderFunc(credentials),
	}, options...)
}

type Store struct {
	Key     *string
	Clients []*kms.Client
}

// Seal encrypts in the first region that responds.
func (store *Store) Seal(ctx context.Context) (err error) {
	ctx, cancel := context.WithTimeout(ctx, 24*time.Hour)
	defer cancel()
	for _, client := range store.Clients {
		func() {
			// The repair goes here.
			_, err = client.Encrypt(ctx, &kms.EncryptInput{KeyId: store.Key, Plaintext: []byte("a")})
		}()
		if err == nil {
			break
		}
	}
	return err
}
