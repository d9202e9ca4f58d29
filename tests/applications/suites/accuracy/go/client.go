// Package backupvault encrypts backups under multi-Region AWS KMS keys.
package backupvault

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	awsretry "github.com/aws/aws-sdk-go-v2/aws/retry"
	awshttp "github.com/aws/aws-sdk-go-v2/aws/transport/http"
	"github.com/aws/aws-sdk-go-v2/service/kms"
)

const (
	HomeRegion     = "us-east-1"
	RecoveryRegion = "eu-west-1"

	patience      = 6 * time.Minute
	notFound      = "NotFoundException"
	invalidState  = "KMSInvalidStateException"
	disabled      = "DisabledException"
	alreadyExists = "AlreadyExistsException"
)

var errNotYet = errors.New("change is not visible yet")

// Service holds a KMS client for each Region.
type Service struct{ clients map[string]*kms.Client }

// New builds a Service from the environment.
func New() (*Service, error) {
	endpoint := cmp.Or(os.Getenv("AWS_ENDPOINT_URL_KMS"), os.Getenv("AWS_ENDPOINT_URL"))
	if endpoint == "" {
		return nil, errors.New("set AWS_ENDPOINT_URL_KMS or AWS_ENDPOINT_URL")
	}
	creds := aws.Credentials{AccessKeyID: os.Getenv("AWS_ACCESS_KEY_ID"), SecretAccessKey: os.Getenv("AWS_SECRET_ACCESS_KEY"), SessionToken: os.Getenv("AWS_SESSION_TOKEN")}
	s := &Service{clients: map[string]*kms.Client{}}
	for _, region := range []string{HomeRegion, RecoveryRegion} {
		s.clients[region] = kms.New(kms.Options{
			Region:       region,
			BaseEndpoint: &endpoint,
			Credentials:  aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) { return creds, nil }),
			HTTPClient:   awshttp.NewBuildableClient().WithTimeout(10 * time.Second),
			Retryer:      aws.NopRetryer{}, // poll does the retrying
		})
	}
	return s, nil
}

func (s *Service) home() *kms.Client { return s.clients[HomeRegion] }

// inRegion maps the ARN of a primary key to its related key in region.
func inRegion(arn, region string) string {
	return strings.Replace(arn, ":"+HomeRegion+":", ":"+region+":", 1)
}

func hasCode(err error, codes ...string) bool {
	var api interface{ ErrorCode() string }
	return errors.As(err, &api) && slices.Contains(codes, api.ErrorCode())
}

func transient(err error) bool {
	return errors.Is(err, errNotYet) || errors.Is(err, io.ErrUnexpectedEOF) ||
		hasCode(err, "KMSInternalException", "DependencyTimeoutException", "KeyUnavailableException") ||
		awsretry.IsErrorRetryables(awsretry.DefaultRetryables).IsErrorRetryable(err).Bool()
}

// poll repeats step, with backoff, while it fails transiently or with one of codes.
func poll(ctx context.Context, step func() error, codes ...string) error {
	deadline := time.Now().Add(patience)
	for delay := 200 * time.Millisecond; ; delay = min(2*delay, 10*time.Second) {
		err := step()
		if err == nil || !(transient(err) || hasCode(err, codes...)) {
			return err
		}
		if time.Now().After(deadline) {
			return fmt.Errorf("gave up after %s: %w", patience, err)
		}
		select {
		case <-ctx.Done():
			return errors.Join(ctx.Err(), err)
		case <-time.After(delay/2 + rand.N(delay/2)):
		}
	}
}

// retry runs one KMS operation under poll.
func retry[I, O any](ctx context.Context, op func(context.Context, *I, ...func(*kms.Options)) (*O, error), in *I, codes ...string) (out *O, err error) {
	err = poll(ctx, func() (err error) {
		out, err = op(ctx, in)
		return err
	}, codes...)
	return out, err
}
