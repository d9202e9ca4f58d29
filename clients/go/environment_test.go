package meridiantest_test

import (
	"os"
	"slices"
	"strings"
	"testing"

	"meridian.invalid/meridiantest"
)

func TestSetenvLastsUntilTheTestEnds(t *testing.T) {
	t.Setenv("AWS_SESSION_TOKEN", "made-up")
	t.Setenv("AWS_USE_FIPS_ENDPOINT", "true")
	before := slices.Sorted(slices.Values(os.Environ()))
	t.Run("redirected", func(t *testing.T) {
		meridian := meridiantest.New(t)
		meridian.Setenv(t)
		equal(t, "session token", os.Getenv("AWS_SESSION_TOKEN"), "")
		equal(t, "FIPS", os.Getenv("AWS_USE_FIPS_ENDPOINT"), "false")
		equal(t, "endpoint", os.Getenv("AWS_ENDPOINT_URL_KMS"), meridian.Endpoint())
		createKey(t, meridian.KMS(eu))
		equal(t, "keys of another cluster", countKeys(t, meridiantest.New(t).KMS(eu)), 0)
	})
	if !slices.Equal(slices.Sorted(slices.Values(os.Environ())), before) {
		t.Error("the environment was not restored")
	}
}

func TestEnvironReplacesTheUsersCredentials(t *testing.T) {
	t.Setenv("AWS_ACCESS_KEY_ID", "AKIAMADEUP")
	t.Setenv("AWS_SESSION_TOKEN", "made-up")
	t.Setenv("UNRELATED", "kept")
	meridian := meridiantest.New(t)
	environ := map[string]string{}
	for _, entry := range meridian.Environ(t) {
		name, value, _ := strings.Cut(entry, "=")
		environ[name] = value
	}
	equal(t, "endpoint", environ["AWS_ENDPOINT_URL_KMS"], meridian.Endpoint())
	equal(t, "gRPC target", environ["MERIDIAN_GRPC_TARGET"], meridian.GRPCTarget())
	equal(t, "access key", environ["AWS_ACCESS_KEY_ID"], "test")
	equal(t, "session token", environ["AWS_SESSION_TOKEN"], "")
	equal(t, "unrelated variable", environ["UNRELATED"], "kept")
	_, err := os.Stat(environ["AWS_CONFIG_FILE"])
	noError(t, err)
	equal(t, "access key of this process", os.Getenv("AWS_ACCESS_KEY_ID"), "AKIAMADEUP")
}
