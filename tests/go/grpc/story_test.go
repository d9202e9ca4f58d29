// The example for Go in docs/guide/grpc.md. Run "buf generate" in the parent folder first.
package grpc_test

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/rsa"
	"crypto/sha256"
	"crypto/x509"
	"strings"
	"testing"
	"time"

	"google.golang.org/genproto/googleapis/rpc/errdetails"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"
	"meridian.invalid/meridiantest"
	pb "meridian.invalid/stories/gen/meridian/v1"
)

const (
	us = "us-east-1"
	eu = "eu-west-1"
	ap = "ap-southeast-2"
)

var regions = []string{us, eu, ap}

// in returns the context for a call to a region.
func in(t *testing.T, region string) context.Context {
	return metadata.AppendToOutgoingContext(t.Context(), "x-meridian-region", region)
}

// errorInfo returns the detail of an error whose reason is AWS's error code, or nil.
func errorInfo(err error) *errdetails.ErrorInfo {
	for _, detail := range status.Convert(err).Details() {
		if info, ok := detail.(*errdetails.ErrorInfo); ok {
			return info
		}
	}
	return nil
}

func TestImportCutHealRotateAndDecryptEverywhere(t *testing.T) {
	meridian := meridiantest.New(t)
	address := strings.TrimPrefix(meridian.Endpoint(), "http://")
	connection, err := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
	noError(t, err)
	defer connection.Close()
	kms, chaos := pb.NewKeyManagementClient(connection), pb.NewChaosClient(connection)

	created, err := kms.CreateKey(in(t, us), &pb.CreateKeyRequest{
		MultiRegion: proto.Bool(true), Origin: proto.String(pb.Origin_EXTERNAL.String()),
	})
	noError(t, err)
	k := key{t: t, kms: kms, id: created.KeyMetadata.KeyId}

	oldBytes, newBytes := bytes.Repeat([]byte{1}, 32), bytes.Repeat([]byte{2}, 32)
	oldID := k.importMaterial(us, oldBytes, pb.ImportType_NEW_KEY_MATERIAL)
	for _, replica := range regions[1:] {
		_, err := kms.ReplicateKey(in(t, us), &pb.ReplicateKeyRequest{KeyId: k.id, ReplicaRegion: &replica})
		noError(t, err)
	}
	meridian.WaitUntilRegionsAgree(t, time.Minute)
	k.importMaterial(eu, oldBytes, pb.ImportType_EXISTING_KEY_MATERIAL)
	k.importMaterial(ap, oldBytes, pb.ImportType_EXISTING_KEY_MATERIAL)
	before := k.encryptEverywhere()

	// Every replica imports the new material, but the primary does not hear of it from one of them.
	newID := k.importMaterial(us, newBytes, pb.ImportType_NEW_KEY_MATERIAL)
	meridian.WaitUntilRegionsAgree(t, time.Minute)
	_, err = chaos.AddFault(in(t, us), &pb.AddFaultRequest{Fault: &pb.Fault{
		At: &pb.Fault_Region{Region: ap}, Effect: &pb.Fault_Cut{Cut: &emptypb.Empty{}},
	}})
	noError(t, err)
	k.importMaterial(ap, newBytes, pb.ImportType_EXISTING_KEY_MATERIAL)
	k.importMaterial(eu, newBytes, pb.ImportType_EXISTING_KEY_MATERIAL)
	during := k.encryptEverywhere()
	k.expectState(us, newID, pb.KeyMaterialState_PENDING_MULTI_REGION_IMPORT_AND_ROTATION)
	rotate := &pb.RotateKeyOnDemandRequest{KeyId: k.id}
	_, err = kms.RotateKeyOnDemand(in(t, us), rotate)
	if info := errorInfo(err); info.GetReason() != "KMSInvalidStateException" || info.GetMetadata()["definite"] != "true" {
		t.Fatalf("rotation during the cut: %v (%v), want a definite KMSInvalidStateException", err, info)
	}

	_, err = chaos.ClearFaults(in(t, us), &pb.ClearFaultsRequest{})
	noError(t, err)
	meridian.WaitUntilRegionsAgree(t, time.Minute)
	k.expectState(us, newID, pb.KeyMaterialState_PENDING_ROTATION)
	_, err = kms.RotateKeyOnDemand(in(t, us), rotate)
	noError(t, err)
	meridian.WaitUntilRegionsAgree(t, time.Minute)
	after := k.encryptEverywhere()

	for _, region := range regions {
		k.expectState(region, oldID, pb.KeyMaterialState_NON_CURRENT)
		k.expectState(region, newID, pb.KeyMaterialState_CURRENT)
		k.expectDecrypts(region, before, oldID)
		k.expectDecrypts(region, during, oldID)
		k.expectDecrypts(region, after, newID)
	}
}

type key struct {
	t   *testing.T
	kms pb.KeyManagementClient
	id  *string
}

// importMaterial returns the ID of the material.
func (k key) importMaterial(region string, material []byte, importType pb.ImportType_Value) string {
	k.t.Helper()
	parameters, err := k.kms.GetParametersForImport(in(k.t, region), &pb.GetParametersForImportRequest{
		KeyId:             k.id,
		WrappingAlgorithm: proto.String(pb.WrappingAlgorithm_RSAES_OAEP_SHA_256.String()),
		WrappingKeySpec:   proto.String(pb.WrappingKeySpec_RSA_2048.String()),
	})
	noError(k.t, err)
	publicKey, err := x509.ParsePKIXPublicKey(parameters.PublicKey)
	noError(k.t, err)
	wrapped, err := rsa.EncryptOAEP(sha256.New(), rand.Reader, publicKey.(*rsa.PublicKey), material, nil)
	noError(k.t, err)
	imported, err := k.kms.ImportKeyMaterial(in(k.t, region), &pb.ImportKeyMaterialRequest{
		KeyId:                k.id,
		ImportToken:          parameters.ImportToken,
		EncryptedKeyMaterial: wrapped,
		ExpirationModel:      proto.String(pb.ExpirationModel_KEY_MATERIAL_DOES_NOT_EXPIRE.String()),
		ImportType:           proto.String(importType.String()),
	})
	noError(k.t, err)
	return imported.GetKeyMaterialId()
}

// encryptEverywhere encrypts the name of each region there, and returns the ciphertexts by that name.
func (k key) encryptEverywhere() map[string][]byte {
	k.t.Helper()
	ciphertexts := map[string][]byte{}
	for _, region := range regions {
		encrypted, err := k.kms.Encrypt(in(k.t, region), &pb.EncryptRequest{KeyId: k.id, Plaintext: []byte(region)})
		noError(k.t, err)
		ciphertexts[region] = encrypted.CiphertextBlob
	}
	return ciphertexts
}

func (k key) expectDecrypts(region string, ciphertexts map[string][]byte, materialID string) {
	k.t.Helper()
	for plaintext, ciphertext := range ciphertexts {
		got, err := k.kms.Decrypt(in(k.t, region), &pb.DecryptRequest{CiphertextBlob: ciphertext})
		noError(k.t, err)
		if string(got.Plaintext) != plaintext || got.GetKeyMaterialId() != materialID {
			k.t.Errorf("%s decrypts %q with %s, want %q with %s",
				region, got.Plaintext, got.GetKeyMaterialId(), plaintext, materialID)
		}
	}
}

func (k key) expectState(region, materialID string, want pb.KeyMaterialState_Value) {
	k.t.Helper()
	listed, err := k.kms.ListKeyRotations(in(k.t, region), &pb.ListKeyRotationsRequest{
		KeyId: k.id, IncludeKeyMaterial: proto.String(pb.IncludeKeyMaterial_ALL_KEY_MATERIAL.String()),
	})
	noError(k.t, err)
	var got string
	for _, material := range listed.Rotations {
		if material.GetKeyMaterialId() == materialID {
			got = material.GetKeyMaterialState()
		}
	}
	if got != want.String() {
		k.t.Fatalf("material in %s is %q, want %q", region, got, want)
	}
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
