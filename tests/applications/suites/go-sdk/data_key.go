package store

import (
	"context"

	"github.com/aws/aws-sdk-go-v2/service/kms"
)

func DataKey(client *kms.Client, key *string) (*kms.GenerateDataKeyOutput, error) {
	return client.GenerateDataKey(context.Background(), &kms.GenerateDataKeyInput{KeyId: key, KeySpec: "AES_256"})
}
