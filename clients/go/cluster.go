// Package meridiantest gives each test a clean Meridian cluster: multi-Region AWS KMS keys, with
// replication lag, network partitions and outages.
//
// It runs the program meridian from PATH, or the one that MERIDIAN_BIN names. Functions that take a
// [testing.TB] report an error with its Fatal method, so call them from the test's goroutine.
package meridiantest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kms"
)

// A Cluster is a multi-region test cluster with the AWS KMS API. It is safe for concurrent use.
type Cluster struct {
	source
	options options
	closed  atomic.Bool
}

// An Option configures [New] or [Start].
type Option func(*options)

type options struct {
	regions     []string
	seedFile    string
	credentials aws.Credentials
	realAWS     bool
}

// WithRegions replaces the default regions us-east-1, eu-west-1 and ap-southeast-2.
func WithRegions(regions ...string) Option {
	return func(o *options) { o.regions = slices.Clone(regions) }
}

// WithSeedFile names the keys and principals that the cluster starts with, and returns to at a reset.
func WithSeedFile(path string) Option {
	return func(o *options) { o.seedFile = path }
}

// WithCredentials signs all requests with this access key, for a seed file that enforces
// authorization. By default KMS calls use "test", and faults, the clock and resets use
// AWS_ACCESS_KEY_ID.
func WithCredentials(accessKeyID, secretAccessKey string) Option {
	return func(o *options) {
		o.credentials = aws.Credentials{AccessKeyID: accessKeyID, SecretAccessKey: secretAccessKey}
	}
}

// WithRealAWS makes [Cluster.Environ] and [Cluster.Setenv] keep your AWS credentials and
// configuration. Only KMS requests go to the cluster.
func WithRealAWS() Option {
	return func(o *options) { o.realAWS = true }
}

// New returns a clean cluster, which the test has to itself until it ends. It resets the process of
// an earlier test if one is idle, and otherwise starts one.
//
// Under "meridian test" and "meridian hunt" it is a cluster of that run. Otherwise, if
// MERIDIAN_ENDPOINT is set and no option names regions or a seed file, it uses that cluster without
// a reset.
func New(t testing.TB, opts ...Option) *Cluster {
	t.Helper()
	cluster, err := open(opts, reuseProcess)
	check(t, err)
	t.Cleanup(func() {
		if err := cluster.Close(); err != nil {
			t.Errorf("meridian: %v", err)
		}
	})
	return cluster
}

// Start is like [New] for a cluster that tests share, for example in TestMain. It never reuses a
// process. The process exits at [Cluster.Close], or when the calling process does.
func Start(opts ...Option) (*Cluster, error) {
	return open(opts, newProcess)
}

func open(opts []Option, local func(options) (source, error)) (*Cluster, error) {
	var o options
	for _, apply := range opts {
		apply(&o)
	}
	found, err := findSource(o, local)
	if err != nil {
		return nil, err
	}
	return &Cluster{source: found, options: o}, nil
}

// Close releases the cluster. Later calls do nothing.
func (c *Cluster) Close() error {
	if c.closed.Swap(true) {
		return nil
	}
	return c.release()
}

// Endpoint returns the URL of the cluster endpoint, which serves all regions.
func (c *Cluster) Endpoint() string { return c.endpoint }

// GRPCTarget returns the cluster endpoint as host:port, for grpc.NewClient.
func (c *Cluster) GRPCTarget() string {
	// A cluster has reported this URL or responded at it, so it is valid.
	endpoint, _ := url.Parse(c.endpoint)
	switch {
	case endpoint.Port() != "":
		return endpoint.Host
	case endpoint.Scheme == "https":
		return endpoint.Host + ":443"
	default:
		return endpoint.Host + ":80"
	}
}

// Regions returns the regions that the cluster started with.
func (c *Cluster) Regions() []string { return slices.Clone(c.regions) }

// Config returns the AWS SDK configuration for a region. It does not depend on the environment or on
// AWS's configuration files, and uses no proxy.
func (c *Cluster) Config(region string) aws.Config {
	credentials := c.options.clientCredentials()
	return aws.Config{
		Region:       region,
		BaseEndpoint: aws.String(c.endpoint),
		HTTPClient:   httpClient,
		Credentials: aws.CredentialsProviderFunc(func(context.Context) (aws.Credentials, error) {
			return credentials, nil
		}),
	}
}

// KMS returns a client for a region.
func (c *Cluster) KMS(region string, optFns ...func(*kms.Options)) *kms.Client {
	return kms.NewFromConfig(c.Config(region), optFns...)
}

// Reset restores the initial state: keys, principals, faults and clock.
func (c *Cluster) Reset(t testing.TB) {
	t.Helper()
	if c.external {
		check(t, errors.New("a test cannot reset the shared cluster at MERIDIAN_ENDPOINT: "+
			"unset the variable, or run `meridian reset`"))
	}
	c.Request(t, http.MethodPost, "/reset", nil, nil)
}

// Now returns the time in a region.
func (c *Cluster) Now(t testing.TB, region string) time.Time {
	t.Helper()
	var response struct {
		Regions []struct {
			Region string
			Now    time.Time
		}
	}
	c.Request(t, http.MethodGet, "/clock", nil, &response)
	for _, clock := range response.Regions {
		if clock.Region == region {
			return clock.Now
		}
	}
	check(t, fmt.Errorf("the cluster has no region %s", region))
	return time.Time{}
}

// SkipTime lets time pass for keys, replication, faults and quotas, rounded up to a millisecond.
// It returns when all that falls due has happened.
func (c *Cluster) SkipTime(t testing.TB, duration time.Duration) {
	t.Helper()
	if duration < 0 {
		check(t, fmt.Errorf("cannot skip %v: the duration must be zero or more", duration))
	}
	ms := duration.Milliseconds()
	if duration%time.Millisecond != 0 {
		ms++
	}
	var response struct{ Incomplete string }
	c.Request(t, http.MethodPost, "/clock/skip", object{"milliseconds": ms}, &response)
	if response.Incomplete != "" {
		check(t, fmt.Errorf("the time was skipped, but a region has not caught up: %s", response.Incomplete))
	}
}

// AdvanceClock advances the clock by whole seconds, in the given regions or else in all.
func (c *Cluster) AdvanceClock(t testing.TB, by time.Duration, regions ...string) {
	t.Helper()
	if by < 0 || by%time.Second != 0 {
		check(t, fmt.Errorf("the clock only advances by whole seconds, not by %v", by))
	}
	seconds := int64(by / time.Second)
	if len(regions) == 0 {
		c.Request(t, http.MethodPost, "/clock/advance", object{"seconds": seconds}, nil)
	}
	for _, region := range regions {
		c.Request(t, http.MethodPost, "/clock/advance", object{"seconds": seconds, "region": region}, nil)
	}
}

// An ImportedKey describes a key for [Cluster.CreateImportedKey]. All fields are optional.
type ImportedKey struct {
	Regions  []string // The first is the primary. Default: all regions.
	Alias    string   // With or without "alias/".
	Material []byte   // 32 bytes, or 16 in China. Default: random.
}

// Under aws-worst a replica takes 3 minutes, and each write can stay invisible for 5.
const keyTimeout = 20 * time.Minute

// CreateImportedKey creates a multi-Region key, imports its material in each of its regions, and
// returns its ID once it is enabled in all. It fails the test with the cause after 20 minutes.
func (c *Cluster) CreateImportedKey(t testing.TB, key ImportedKey) string {
	t.Helper()
	return c.CreateImportedKeyTimeout(t, key, keyTimeout)
}

// CreateImportedKeyTimeout is like [Cluster.CreateImportedKey] with another timeout.
func (c *Cluster) CreateImportedKeyTimeout(t testing.TB, key ImportedKey, timeout time.Duration) string {
	t.Helper()
	check(t, c.checkOpen())
	regions := key.Regions
	if len(regions) == 0 {
		regions = c.regions
	}
	cmd := command("key", "create", "--output=json", "--origin=external", "--multi-region",
		"--endpoint="+c.endpoint, "--region="+regions[0], fmt.Sprintf("--timeout=%dms", timeout.Milliseconds()))
	for _, replica := range regions[1:] {
		cmd.Args = append(cmd.Args, "--replicate-to="+replica)
	}
	if key.Alias != "" {
		cmd.Args = append(cmd.Args, "--alias="+key.Alias)
	}
	if key.Material == nil {
		cmd.Args = append(cmd.Args, "--material=random")
	} else {
		cmd.Args = append(cmd.Args, "--material=/dev/stdin")
		cmd.Stdin = bytes.NewReader(key.Material)
	}
	cmd.Env = credentialVariables(c.options.clientCredentials()).apply(cmd.Env)
	cmd.Env = append(cmd.Env, "MERIDIAN_CLIENT=fixture")
	var created struct {
		KeyID string `json:"key_id"`
	}
	check(t, runJSON(cmd, &created))
	return created.KeyID
}

// WaitUntilRegionsAgree waits until all regions are in sync. After the timeout it fails the
// test with the reason.
func (c *Cluster) WaitUntilRegionsAgree(t testing.TB, timeout time.Duration) {
	t.Helper()
	var response struct {
		Converged bool
		Reason    string
	}
	path := fmt.Sprintf("/convergence?timeout_ms=%d", timeout.Milliseconds())
	check(t, c.send(request{method: http.MethodGet, url: path, wait: timeout}, &response))
	if !response.Converged {
		check(t, fmt.Errorf("regions are not in sync after %v: %s", timeout, response.Reason))
	}
}

// Request calls one of the cluster's own HTTP routes. It sends body as JSON and decodes the response
// into result; either may be nil.
func (c *Cluster) Request(t testing.TB, method, path string, body, result any) {
	t.Helper()
	check(t, c.send(request{method: method, url: path, body: body}, result))
}

// send sends a request whose URL is relative to the endpoint.
func (c *Cluster) send(r request, result any) error {
	if err := c.checkOpen(); err != nil {
		return err
	}
	r.url = c.endpoint + r.url
	return r.send(c.options.adminCredentials(), result)
}

// checkOpen keeps a test away from a process that may belong to another test by now.
func (c *Cluster) checkOpen() error {
	if c.closed.Load() {
		return errors.New("the cluster is closed")
	}
	return nil
}

func (o options) clientCredentials() aws.Credentials {
	if o.credentials.HasKeys() {
		return o.credentials
	}
	return aws.Credentials{AccessKeyID: "test", SecretAccessKey: "test"}
}

func (o options) adminCredentials() aws.Credentials {
	if o.credentials.HasKeys() {
		return o.credentials
	}
	return userCredentials()
}

func check(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatalf("meridian: %v", err)
	}
}
