package meridiantest_test

import (
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/kms"
	"meridian.invalid/meridiantest"
)

func TestFaultEndsWithItsTest(t *testing.T) {
	meridian := meridiantest.New(t)
	client := meridian.KMS(us, noRetries)
	t.Run("throttled", func(t *testing.T) {
		meridian.Refuse(t, meridiantest.Calls{Region: us, Operation: "CreateKey"}, "ThrottlingException")
		_, err := client.CreateKey(t.Context(), &kms.CreateKeyInput{})
		equal(t, "error", errorCode(err), "ThrottlingException")
		equal(t, "keys", countKeys(t, client), 0)
	})
	createKey(t, client)
}

func TestRetryAfterLostAnswerCreatesSecondKey(t *testing.T) {
	meridian := meridiantest.New(t)
	meridian.LoseAnswers(t, meridiantest.Calls{Region: us, Operation: "CreateKey", First: 1})
	createKey(t, meridian.KMS(us))
	equal(t, "keys", countKeys(t, meridian.KMS(us)), 2)
}
