package meridiantest_test

import (
	"errors"
	"fmt"
	"net"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/kms"
	"github.com/aws/smithy-go"
)

const (
	us = "us-east-1"
	eu = "eu-west-1"
	ap = "ap-southeast-2"
)

func noRetries(o *kms.Options) { o.RetryMaxAttempts = 1 }

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func equal[T comparable](t *testing.T, what string, got, want T) {
	t.Helper()
	if got != want {
		t.Fatalf("%s = %v, want %v", what, got, want)
	}
}

func eventually(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); !condition(); time.Sleep(20 * time.Millisecond) {
		if time.Now().After(deadline) {
			t.Fatalf("timeout while waiting until %s", what)
		}
	}
}

func errorCode(err error) string {
	var refused smithy.APIError
	if errors.As(err, &refused) {
		return refused.ErrorCode()
	}
	return fmt.Sprint(err)
}

func createKey(t *testing.T, client *kms.Client) *string {
	t.Helper()
	created, err := client.CreateKey(t.Context(), &kms.CreateKeyInput{})
	noError(t, err)
	return created.KeyMetadata.KeyId
}

func countKeys(t *testing.T, client *kms.Client) int {
	t.Helper()
	listed, err := client.ListKeys(t.Context(), &kms.ListKeysInput{})
	noError(t, err)
	return len(listed.Keys)
}

func isListening(endpoint string) bool {
	connection, err := net.Dial("tcp", strings.TrimPrefix(endpoint, "http://"))
	if err == nil {
		connection.Close()
	}
	return err == nil
}

// fatalRecorder records the message of Fatalf instead of failing the test.
type fatalRecorder struct {
	testing.TB
	message string
}

func (r *fatalRecorder) Fatalf(format string, args ...any) {
	r.message = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

func failsWith(t *testing.T, want string, f func(testing.TB)) {
	t.Helper()
	recorder, done := &fatalRecorder{TB: t}, make(chan struct{})
	go func() {
		defer close(done)
		f(recorder)
	}()
	<-done
	if !strings.Contains(recorder.message, want) {
		t.Fatalf("failure = %q, want one with %q", recorder.message, want)
	}
}
