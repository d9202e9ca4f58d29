package meridiantest_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"
	"time"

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

func TestStaleRegionHidesNewKeyUntilHealed(t *testing.T) {
	meridian := meridiantest.New(t)
	client := meridian.KMS(us)
	stale := meridian.Stale(t, us, time.Minute)
	createKey(t, client)
	equal(t, "keys while stale", countKeys(t, client), 0)
	meridian.Heal(t)
	equal(t, "keys after healing", countKeys(t, client), 1)
	stale.Heal(t)
}

func TestProfileAndRawFaultAreListed(t *testing.T) {
	meridian := meridiantest.New(t)
	var active struct{ Faults []struct{ ID string } }
	fault := meridian.Inject(t, json.RawMessage(`{"calls": {"region": "eu-west-1"}, "delay": {"by_ms": 5}}`))
	meridian.Request(t, http.MethodGet, "/chaos/faults", nil, &active)
	equal(t, "faults", len(active.Faults), 1)
	equal(t, "ID", active.Faults[0].ID, fault.ID)
	meridian.SetProfile(t, "aws-typical")
	meridian.Request(t, http.MethodGet, "/chaos/faults", nil, &active)
	if len(active.Faults) == 1 {
		t.Error("the profile added no fault")
	}
}

func TestInvalidFaultFailsWithItsCause(t *testing.T) {
	meridian := meridiantest.New(t)
	failsWith(t, "mars-1", func(t testing.TB) { meridian.Cut(t, us, "mars-1") })
	failsWith(t, "no such", func(t testing.TB) { meridian.SetProfile(t, "no such") })
}

func TestFaultCanNameNode(t *testing.T) {
	meridian := meridiantest.New(t)
	meridian.Stale(t, eu+"/2", time.Second)
	meridian.Crash(t, eu+"/leader")
	var active struct{ Faults []struct{ Node string } }
	meridian.Request(t, http.MethodGet, "/chaos/faults", nil, &active)
	equal(t, "faults", len(active.Faults), 2)
	for _, fault := range active.Faults {
		equal(t, "node without its ID", strings.TrimRight(fault.Node, "123"), eu+"/")
	}
}

func TestKeyTimesOutAcrossCut(t *testing.T) {
	meridian := meridiantest.New(t)
	meridian.Cut(t, us, eu)
	failsWith(t, "timed out", func(t testing.TB) {
		meridian.CreateImportedKeyTimeout(t, meridiantest.ImportedKey{}, time.Second)
	})
}
