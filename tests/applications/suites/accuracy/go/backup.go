package backupvault

import (
	"context"
	"crypto/aes"
	"crypto/cipher"
	"errors"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	"github.com/aws/aws-sdk-go-v2/service/kms/types"
)

// Backup is an encrypted payload with its wrapped data key.
type Backup struct {
	Vault, KeyARN    string
	WrappedKey, Data []byte
}

func binding(vault string) map[string]string { return map[string]string{"vault": vault} }

func newAEAD(key []byte) (cipher.AEAD, error) {
	defer clear(key)
	block, err := aes.NewCipher(key)
	if err != nil {
		return nil, err
	}
	return cipher.NewGCMWithRandomNonce(block)
}

// Seal encrypts data under a fresh data key.
func (s *Service) Seal(ctx context.Context, v Vault, data []byte) (Backup, error) {
	out, err := retry(ctx, s.home().GenerateDataKey, &kms.GenerateDataKeyInput{KeyId: aws.String(v.Alias()), KeySpec: types.DataKeySpecAes256, EncryptionContext: binding(v.Name)}, notFound, invalidState, disabled)
	if err != nil {
		return Backup{}, err
	}
	aead, err := newAEAD(out.Plaintext)
	if err != nil {
		return Backup{}, err
	}
	return Backup{v.Name, v.KeyARN, out.CiphertextBlob, aead.Seal(nil, nil, data, nil)}, nil
}

// Open decrypts a backup in whichever Region can serve it.
func (s *Service) Open(ctx context.Context, b Backup) ([]byte, error) {
	var key []byte
	err := poll(ctx, func() error {
		var failures error
		for _, region := range []string{HomeRegion, RecoveryRegion} {
			out, err := s.clients[region].Decrypt(ctx, &kms.DecryptInput{KeyId: aws.String(b.KeyARN), CiphertextBlob: b.WrappedKey, EncryptionContext: binding(b.Vault)})
			if err == nil {
				key = out.Plaintext
				return nil
			}
			if region == HomeRegion && hasCode(err, "InvalidCiphertextException", "IncorrectKeyException") {
				return err
			}
			failures = errors.Join(failures, err)
			if transient(err) || hasCode(err, notFound, invalidState, disabled) {
				failures = errors.Join(failures, errNotYet)
			}
		}
		return failures
	})
	if err != nil {
		return nil, err
	}
	aead, err := newAEAD(key)
	if err != nil {
		return nil, err
	}
	return aead.Open(nil, nil, b.Data, nil)
}
