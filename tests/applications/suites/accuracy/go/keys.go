package backupvault

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"slices"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	"github.com/aws/aws-sdk-go-v2/service/kms/types"
)

// Vault is a named primary key.
type Vault struct{ Name, KeyARN string }

// Alias is the vault's alias in the home Region.
func (v Vault) Alias() string { return "alias/backup/" + v.Name }

// Create makes a vault. On error the result names the key, if one is known.
func (s *Service) Create(ctx context.Context, name string) (Vault, error) {
	arn, err := s.createKey(ctx, "backup vault "+name+" "+rand.Text())
	if err != nil {
		return Vault{}, err
	}
	v := Vault{name, arn}
	return v, s.createAlias(ctx, v)
}

func (s *Service) createKey(ctx context.Context, description string) (arn string, err error) {
	for range 3 {
		var sendErr error
		err = poll(ctx, func() error {
			var out *kms.CreateKeyOutput
			out, sendErr = s.home().CreateKey(ctx, &kms.CreateKeyInput{Description: &description, MultiRegion: aws.Bool(true)})
			var network *net.OpError
			if sendErr == nil {
				arn = *out.KeyMetadata.Arn
			} else if !transient(sendErr) || hasCode(sendErr, "ThrottlingException", "LimitExceededException") || errors.As(sendErr, &network) && network.Op == "dial" {
				return sendErr
			}
			return nil
		})
		if err != nil || sendErr == nil {
			return arn, err
		}
		// The outcome is unknown, so look for the key before making another.
		err = poll(ctx, func() (err error) {
			arn, err = s.findKey(ctx, description)
			return err
		})
		if !errors.Is(err, errNotYet) {
			break
		}
	}
	return arn, err
}

func (s *Service) findKey(ctx context.Context, description string) (string, error) {
	for in := (&kms.ListKeysInput{}); ; {
		page, err := retry(ctx, s.home().ListKeys, in)
		if err != nil {
			return "", err
		}
		for _, key := range page.Keys {
			out, err := retry(ctx, s.home().DescribeKey, &kms.DescribeKeyInput{KeyId: key.KeyArn})
			if err != nil && !hasCode(err, notFound, "AccessDeniedException") {
				return "", err
			}
			if err == nil && aws.ToString(out.KeyMetadata.Description) == description {
				return *key.KeyArn, nil
			}
		}
		if !page.Truncated {
			return "", errNotYet
		}
		in.Marker = page.NextMarker
	}
}

func (s *Service) createAlias(ctx context.Context, v Vault) error {
	_, err := retry(ctx, s.home().CreateAlias, &kms.CreateAliasInput{AliasName: aws.String(v.Alias()), TargetKeyId: &v.KeyARN}, notFound, invalidState)
	if hasCode(err, alreadyExists) {
		out, lookupErr := retry(ctx, s.home().DescribeKey, &kms.DescribeKeyInput{KeyId: aws.String(v.Alias())}, notFound)
		if lookupErr != nil || *out.KeyMetadata.Arn == v.KeyARN {
			return lookupErr
		}
	}
	return err
}

func (s *Service) waitState(ctx context.Context, v Vault, region string, want ...types.KeyState) error {
	return poll(ctx, func() error {
		out, err := s.clients[region].DescribeKey(ctx, &kms.DescribeKeyInput{KeyId: aws.String(inRegion(v.KeyARN, region))})
		if err == nil && !slices.Contains(want, out.KeyMetadata.KeyState) {
			return errNotYet
		}
		return err
	}, notFound)
}

// Replicate makes the vault's backups readable in the recovery Region.
func (s *Service) Replicate(ctx context.Context, v Vault) error {
	_, err := retry(ctx, s.home().ReplicateKey, &kms.ReplicateKeyInput{KeyId: &v.KeyARN, ReplicaRegion: aws.String(RecoveryRegion)}, notFound, invalidState, disabled)
	if err != nil {
		return err
	}
	return s.waitState(ctx, v, RecoveryRegion, types.KeyStateEnabled)
}

// SetRotation rotates the vault's key material at the given interval.
func (s *Service) SetRotation(ctx context.Context, v Vault, days int32) error {
	_, err := retry(ctx, s.home().EnableKeyRotation, &kms.EnableKeyRotationInput{KeyId: &v.KeyARN, RotationPeriodInDays: &days})
	return err
}

// Retire schedules the deletion of the vault's key in one Region.
func (s *Service) Retire(ctx context.Context, v Vault, region string) error {
	client, arn := s.clients[region], inRegion(v.KeyARN, region)
	if client == nil {
		return errors.New("unknown Region " + region)
	}
	return poll(ctx, func() error {
		_, err := client.ScheduleKeyDeletion(ctx, &kms.ScheduleKeyDeletionInput{KeyId: &arn, PendingWindowInDays: aws.Int32(30)})
		if !hasCode(err, invalidState) {
			return err
		}
		out, err := client.DescribeKey(ctx, &kms.DescribeKeyInput{KeyId: &arn})
		if err != nil {
			return err
		}
		if state := out.KeyMetadata.KeyState; state != types.KeyStatePendingDeletion && state != types.KeyStatePendingReplicaDeletion {
			return errNotYet
		}
		return nil
	}, notFound)
}

// AddReader lets a principal decrypt in the home Region. It returns a grant token for immediate use.
func (s *Service) AddReader(ctx context.Context, v Vault, principal string) (string, error) {
	out, err := retry(ctx, s.home().CreateGrant, &kms.CreateGrantInput{
		KeyId:            &v.KeyARN,
		GranteePrincipal: &principal,
		Operations:       []types.GrantOperation{types.GrantOperationDecrypt},
	}, notFound, invalidState, disabled)
	if err != nil {
		return "", err
	}
	return *out.GrantToken, nil
}

// Readers lists the grantee of each grant, sorted. Recent changes may take time to appear.
func (s *Service) Readers(ctx context.Context, v Vault) ([]string, error) {
	var readers []string
	in := &kms.ListGrantsInput{KeyId: &v.KeyARN}
	out, err := retry(ctx, s.home().ListGrants, in, notFound, invalidState)
	if err != nil {
		return nil, err
	}
	for _, grant := range out.Grants {
		readers = append(readers, aws.ToString(grant.GranteePrincipal))
	}
	slices.Sort(readers)
	return readers, nil
}
