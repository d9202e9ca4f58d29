// Meridian with Testcontainers for Go.
package recipe

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/credentials"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	"github.com/stretchr/testify/require"
	"github.com/testcontainers/testcontainers-go"
	"github.com/testcontainers/testcontainers-go/modules/localstack"
	"github.com/testcontainers/testcontainers-go/wait"
)

func client(endpoint, region string) *kms.Client {
	return kms.New(kms.Options{
		BaseEndpoint: &endpoint,
		Region:       region,
		Credentials:  credentials.NewStaticCredentialsProvider("test", "test", ""),
	})
}

func TestAReplicaDecrypts(t *testing.T) {
	ctx := t.Context()
	container, err := testcontainers.Run(ctx, "meridian",
		testcontainers.WithExposedPorts("4599/tcp"),
		testcontainers.WithWaitStrategy(wait.ForHTTP("/health").WithPort("4599/tcp")),
	)
	testcontainers.CleanupContainer(t, container)
	require.NoError(t, err)
	endpoint, err := container.PortEndpoint(ctx, "4599/tcp", "http")
	require.NoError(t, err)
	us, eu := client(endpoint, "us-east-1"), client(endpoint, "eu-west-1")

	created, err := us.CreateKey(ctx, &kms.CreateKeyInput{MultiRegion: aws.Bool(true)})
	require.NoError(t, err)
	key := created.KeyMetadata.KeyId
	_, err = us.ReplicateKey(ctx, &kms.ReplicateKeyInput{KeyId: key, ReplicaRegion: aws.String("eu-west-1")})
	require.NoError(t, err)
	encrypted, err := us.Encrypt(ctx, &kms.EncryptInput{KeyId: key, Plaintext: []byte("hello")})
	require.NoError(t, err)
	decrypted, err := eu.Decrypt(ctx, &kms.DecryptInput{CiphertextBlob: encrypted.CiphertextBlob})
	require.NoError(t, err)
	require.Equal(t, "hello", string(decrypted.Plaintext))
}

func TestInPlaceOfLocalStack(t *testing.T) {
	ctx := t.Context()
	container, err := localstack.Run(ctx, "meridian-localstack:latest")
	testcontainers.CleanupContainer(t, container)
	require.NoError(t, err)
	endpoint, err := container.PortEndpoint(ctx, "4566/tcp", "http")
	require.NoError(t, err)

	created, err := client(endpoint, "us-east-1").CreateKey(ctx, &kms.CreateKeyInput{})
	require.NoError(t, err)
	require.True(t, created.KeyMetadata.Enabled)
}
