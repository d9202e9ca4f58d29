package meridiantest_test

import (
	"slices"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	"meridian.invalid/meridiantest"
)

func TestDataOutlivesItsRegion(t *testing.T) {
	meridian := meridiantest.New(t)
	key := meridian.CreateImportedKey(t, meridiantest.ImportedKey{})
	encrypt := &kms.EncryptInput{KeyId: &key, Plaintext: []byte("hello")}
	encrypted, err := meridian.KMS(us).Encrypt(t.Context(), encrypt)
	noError(t, err)

	meridian.Crash(t, us)
	if _, err := meridian.KMS(us, noRetries).Encrypt(t.Context(), encrypt); err == nil {
		t.Error("the crashed region still encrypts")
	}
	decrypted, err := meridian.KMS(eu).Decrypt(t.Context(), &kms.DecryptInput{CiphertextBlob: encrypted.CiphertextBlob})
	noError(t, err)
	equal(t, "plaintext", string(decrypted.Plaintext), "hello")
}

func TestResetReturnsToTheSeed(t *testing.T) {
	meridian := meridiantest.New(t, meridiantest.WithSeedFile("testdata/seed.yaml"), meridiantest.WithRegions(eu, us))
	if got := meridian.Regions(); !slices.Equal(got[:2], []string{eu, us}) {
		t.Errorf("regions = %v, want %s and %s first", got, eu, us)
	}
	client := meridian.KMS(us)
	createKey(t, client)
	meridian.Reset(t)
	equal(t, "keys", countKeys(t, client), 1)
	_, err := client.DescribeKey(t.Context(), &kms.DescribeKeyInput{KeyId: aws.String("alias/seeded")})
	noError(t, err)
}

func TestClockAdvancesInAllRegionsOrInOne(t *testing.T) {
	const day = 24 * time.Hour
	meridian := meridiantest.New(t)
	before := meridian.Now(t, us)
	meridian.AdvanceClock(t, 2*day)
	meridian.AdvanceClock(t, day, eu)
	equal(t, us, meridian.Now(t, us).Sub(before).Round(time.Hour), 2*day)
	equal(t, eu, meridian.Now(t, eu).Sub(before).Round(time.Hour), 3*day)
	failsWith(t, "whole seconds", func(t testing.TB) { meridian.AdvanceClock(t, time.Millisecond) })
	failsWith(t, "whole seconds", func(t testing.TB) { meridian.AdvanceClock(t, -day) })
	failsWith(t, "mars-1", func(t testing.TB) { meridian.Now(t, "mars-1") })
}

func TestImportedKeyHasItsAliasAndRegions(t *testing.T) {
	meridian := meridiantest.New(t)
	wanted := meridiantest.ImportedKey{Regions: []string{eu, us}, Alias: "pay", Material: make([]byte, 32)}
	key := meridian.CreateImportedKey(t, wanted)
	described, err := meridian.KMS(us).DescribeKey(t.Context(), &kms.DescribeKeyInput{KeyId: aws.String("alias/pay")})
	noError(t, err)
	equal(t, "key ID", *described.KeyMetadata.KeyId, key)
	equal(t, "origin", described.KeyMetadata.Origin, "EXTERNAL")
	equal(t, "primary", *described.KeyMetadata.MultiRegionConfiguration.PrimaryKey.Region, eu)
	equal(t, "keys in "+ap, countKeys(t, meridian.KMS(ap)), 0)
	failsWith(t, "holds 5 bytes", func(t testing.TB) {
		meridian.CreateImportedKey(t, meridiantest.ImportedKey{Material: []byte("short")})
	})
}
