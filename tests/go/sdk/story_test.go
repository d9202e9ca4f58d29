// The AWS SDK for Go v2, unmodified, against a cluster of three regions.
package sdk_test

import (
	"bytes"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"errors"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/service/kms"
	"github.com/aws/aws-sdk-go-v2/service/kms/types"
	"meridian.invalid/meridiantest"
)

const (
	us = "us-east-1"
	eu = "eu-west-1"
	ap = "ap-southeast-2"
)

var regions = []string{us, eu, ap}

func TestImportCutHealRotateAndDecryptEverywhere(t *testing.T) {
	meridian := meridiantest.New(t)
	created, err := meridian.KMS(us).CreateKey(t.Context(), &kms.CreateKeyInput{
		MultiRegion: aws.Bool(true), Origin: types.OriginTypeExternal,
	})
	noError(t, err)
	k := key{t: t, meridian: meridian, id: created.KeyMetadata.KeyId}

	oldBytes, newBytes := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	oldID := k.importMaterial(us, oldBytes, types.ImportTypeNewKeyMaterial)
	for _, replica := range regions[1:] {
		_, err := meridian.KMS(us).ReplicateKey(t.Context(), &kms.ReplicateKeyInput{KeyId: k.id, ReplicaRegion: &replica})
		noError(t, err)
	}
	meridian.WaitUntilRegionsAgree(t, time.Minute)
	k.importMaterial(eu, oldBytes, types.ImportTypeExistingKeyMaterial)
	k.importMaterial(ap, oldBytes, types.ImportTypeExistingKeyMaterial)
	before := k.encryptEverywhere()

	// Every replica imports the new material, but the primary does not hear of it from one of them.
	newID := k.importMaterial(us, newBytes, types.ImportTypeNewKeyMaterial)
	meridian.WaitUntilRegionsAgree(t, time.Minute)
	meridian.Cut(t, ap, us)
	meridian.Cut(t, ap, eu)
	k.importMaterial(ap, newBytes, types.ImportTypeExistingKeyMaterial)
	k.importMaterial(eu, newBytes, types.ImportTypeExistingKeyMaterial)
	during := k.encryptEverywhere()
	k.expectState(us, newID, types.KeyMaterialStatePendingMultiRegionImportAndRotation)
	rotate := &kms.RotateKeyOnDemandInput{KeyId: k.id}
	var invalidState *types.KMSInvalidStateException
	if _, err := meridian.KMS(us).RotateKeyOnDemand(t.Context(), rotate); !errors.As(err, &invalidState) {
		t.Fatalf("rotation during the cut: %v, want KMSInvalidStateException", err)
	}

	meridian.Heal(t)
	meridian.WaitUntilRegionsAgree(t, time.Minute)
	k.expectState(us, newID, types.KeyMaterialStatePendingRotation)
	_, err = meridian.KMS(us).RotateKeyOnDemand(t.Context(), rotate)
	noError(t, err)
	meridian.WaitUntilRegionsAgree(t, time.Minute)
	after := k.encryptEverywhere()

	for _, region := range regions {
		k.expectState(region, oldID, types.KeyMaterialStateNonCurrent)
		k.expectState(region, newID, types.KeyMaterialStateCurrent)
		k.expectDecrypts(region, before, oldID)
		k.expectDecrypts(region, during, oldID)
		k.expectDecrypts(region, after, newID)
	}
}

func TestSetenvRedirectsTheDefaultConfig(t *testing.T) {
	t.Setenv("AWS_USE_FIPS_ENDPOINT", "true")
	t.Setenv("AWS_PROFILE", "made-up")
	meridian := meridiantest.New(t)
	meridian.Setenv(t)
	cfg, err := config.LoadDefaultConfig(t.Context(), config.WithRegion(eu))
	noError(t, err)
	client := kms.NewFromConfig(cfg)
	if got := aws.ToString(client.Options().BaseEndpoint); got != meridian.Endpoint() {
		t.Fatalf("endpoint = %q, want %q", got, meridian.Endpoint())
	}
	created, err := client.CreateKey(t.Context(), &kms.CreateKeyInput{})
	noError(t, err)
	_, err = meridian.KMS(eu).DescribeKey(t.Context(), &kms.DescribeKeyInput{KeyId: created.KeyMetadata.KeyId})
	noError(t, err)
}

type key struct {
	t        *testing.T
	meridian *meridiantest.Cluster
	id       *string
}

// importMaterial returns the ID of the material.
func (k key) importMaterial(region string, material []byte, importType types.ImportType) string {
	k.t.Helper()
	client := k.meridian.KMS(region)
	parameters, err := client.GetParametersForImport(k.t.Context(), &kms.GetParametersForImportInput{
		KeyId:             k.id,
		WrappingAlgorithm: types.AlgorithmSpecRsaesOaepSha256,
		WrappingKeySpec:   types.WrappingKeySpecRsa2048,
	})
	noError(k.t, err)
	publicKey, err := x509.ParsePKIXPublicKey(parameters.PublicKey)
	noError(k.t, err)
	wrapped, err := rsa.EncryptOAEP(sha256.New(), rand.Reader, publicKey.(*rsa.PublicKey), material, nil)
	noError(k.t, err)
	imported, err := client.ImportKeyMaterial(k.t.Context(), &kms.ImportKeyMaterialInput{
		KeyId:                k.id,
		ImportToken:          parameters.ImportToken,
		EncryptedKeyMaterial: wrapped,
		ExpirationModel:      types.ExpirationModelTypeKeyMaterialDoesNotExpire,
		ImportType:           importType,
	})
	noError(k.t, err)
	return *imported.KeyMaterialId
}

// encryptEverywhere encrypts the name of each region there, and returns the ciphertexts by that name.
func (k key) encryptEverywhere() map[string][]byte {
	k.t.Helper()
	ciphertexts := map[string][]byte{}
	for _, region := range regions {
		input := &kms.EncryptInput{KeyId: k.id, Plaintext: []byte(region)}
		encrypted, err := k.meridian.KMS(region).Encrypt(k.t.Context(), input)
		noError(k.t, err)
		ciphertexts[region] = encrypted.CiphertextBlob
	}
	return ciphertexts
}

func (k key) expectDecrypts(region string, ciphertexts map[string][]byte, materialID string) {
	k.t.Helper()
	for plaintext, ciphertext := range ciphertexts {
		got, err := k.meridian.KMS(region).Decrypt(k.t.Context(), &kms.DecryptInput{CiphertextBlob: ciphertext})
		noError(k.t, err)
		if string(got.Plaintext) != plaintext || *got.KeyMaterialId != materialID {
			k.t.Errorf("%s decrypts %q with %s, want %q with %s",
				region, got.Plaintext, *got.KeyMaterialId, plaintext, materialID)
		}
	}
}

func (k key) expectState(region, materialID string, want types.KeyMaterialState) {
	k.t.Helper()
	listed, err := k.meridian.KMS(region).ListKeyRotations(k.t.Context(), &kms.ListKeyRotationsInput{
		KeyId: k.id, IncludeKeyMaterial: types.IncludeKeyMaterialAllKeyMaterial,
	})
	noError(k.t, err)
	var got types.KeyMaterialState
	for _, material := range listed.Rotations {
		if *material.KeyMaterialId == materialID {
			got = material.KeyMaterialState
		}
	}
	if got != want {
		k.t.Fatalf("material in %s is %q, want %q", region, got, want)
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
