package meridiantest

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	v4 "github.com/aws/aws-sdk-go-v2/aws/signer/v4"
)

const requestTimeout = 30 * time.Second

// httpClient ignores HTTP_PROXY.
var httpClient = &http.Client{
	Transport: &http.Transport{MaxIdleConnsPerHost: 16, IdleConnTimeout: 30 * time.Second},
}

// object is a JSON object.
type object = map[string]any

// A request goes to an HTTP route of a cluster, or of "meridian test".
type request struct {
	method string
	url    string
	body   any
	wait   time.Duration // How long the server is asked to wait; it extends the timeout.
}

// A statusError is a response other than 200.
type statusError struct {
	status int
	reason string
}

func (e *statusError) Error() string { return e.reason }

// send signs the request if there are credentials, and decodes the response into result.
func (r request) send(credentials aws.Credentials, result any) error {
	var body []byte
	if r.body != nil {
		var err error
		if body, err = json.Marshal(r.body); err != nil {
			return err
		}
	}
	// Not the test's context: that is canceled before its cleanup functions run.
	ctx, cancel := context.WithTimeout(context.Background(), requestTimeout+r.wait)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, r.method, r.url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header.Set("Content-Type", "application/json")
	if credentials.HasKeys() {
		hash := fmt.Sprintf("%x", sha256.Sum256(body))
		err := v4.NewSigner().SignHTTP(ctx, credentials, req, hash, "kms", "us-east-1", time.Now())
		if err != nil {
			return err
		}
	}
	response, err := httpClient.Do(req)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		return fmt.Errorf("%s %s: %w", r.method, r.url, err)
	}
	if response.StatusCode != http.StatusOK {
		var refusal struct{ Error string }
		if json.Unmarshal(text, &refusal) != nil || refusal.Error == "" {
			refusal.Error = fmt.Sprintf("%s %s: HTTP %s %s", r.method, r.url, response.Status, text)
		}
		return &statusError{response.StatusCode, refusal.Error}
	}
	if result == nil {
		return nil
	}
	if err := json.Unmarshal(text, result); err != nil {
		return fmt.Errorf("%s %s: %w", r.method, r.url, err)
	}
	return nil
}
