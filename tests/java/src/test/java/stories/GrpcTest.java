package stories;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.google.protobuf.Any;
import com.google.protobuf.ByteString;
import com.google.protobuf.Empty;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.rpc.ErrorInfo;
import io.grpc.Grpc;
import io.grpc.InsecureChannelCredentials;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.MetadataUtils;
import java.security.GeneralSecurityException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import meridian.junit.Cluster;
import meridian.junit.Meridian;
import meridian.v1.AddFaultRequest;
import meridian.v1.ChaosGrpc;
import meridian.v1.ClearFaultsRequest;
import meridian.v1.CreateKeyRequest;
import meridian.v1.DecryptRequest;
import meridian.v1.DecryptResponse;
import meridian.v1.EncryptRequest;
import meridian.v1.ExpirationModel;
import meridian.v1.Fault;
import meridian.v1.GetParametersForImportRequest;
import meridian.v1.GetParametersForImportResponse;
import meridian.v1.ImportKeyMaterialRequest;
import meridian.v1.ImportType;
import meridian.v1.IncludeKeyMaterial;
import meridian.v1.KeyManagementGrpc;
import meridian.v1.ListKeyRotationsRequest;
import meridian.v1.Origin;
import meridian.v1.ReplicateKeyRequest;
import meridian.v1.RotateKeyOnDemandRequest;
import meridian.v1.WrappingAlgorithm;
import meridian.v1.WrappingKeySpec;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The example for Java in docs/guide/grpc.md. pom.xml generates the package meridian.v1. */
@Meridian
class GrpcTest {
  private static final String US = "us-east-1";
  private static final String EU = "eu-west-1";
  private static final String AP = "ap-southeast-2";
  private static final List<String> REGIONS = List.of(US, EU, AP);
  private static final byte[] OLD_BYTES = "1".repeat(32).getBytes(US_ASCII);
  private static final byte[] NEW_BYTES = "2".repeat(32).getBytes(US_ASCII);

  private ManagedChannel channel;
  private String key;

  @BeforeEach
  void connect(Cluster meridian) {
    String address = meridian.endpoint().getAuthority();
    channel = Grpc.newChannelBuilder(address, InsecureChannelCredentials.create()).build();
  }

  @AfterEach
  void disconnect() {
    channel.shutdownNow();
  }

  /** The stub for calls to a region. */
  private KeyManagementGrpc.KeyManagementBlockingStub kms(String region) {
    Metadata headers = new Metadata();
    headers.put(Metadata.Key.of("x-meridian-region", Metadata.ASCII_STRING_MARSHALLER), region);
    return KeyManagementGrpc.newBlockingStub(channel)
        .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  /** The detail of an error whose reason is AWS's error code. */
  private static ErrorInfo errorInfo(StatusRuntimeException error)
      throws InvalidProtocolBufferException {
    for (Any detail : StatusProto.fromThrowable(error).getDetailsList()) {
      if (detail.is(ErrorInfo.class)) {
        return detail.unpack(ErrorInfo.class);
      }
    }
    throw error;
  }

  @Test
  void importCutHealRotateAndDecryptEverywhere(Cluster meridian) throws Exception {
    CreateKeyRequest.Builder create =
        CreateKeyRequest.newBuilder().setMultiRegion(true).setOrigin(Origin.Value.EXTERNAL.name());
    key = kms(US).createKey(create.build()).getKeyMetadata().getKeyId();

    String oldId = importMaterial(US, OLD_BYTES, ImportType.Value.NEW_KEY_MATERIAL);
    for (String replica : List.of(EU, AP)) {
      kms(US).replicateKey(
          ReplicateKeyRequest.newBuilder().setKeyId(key).setReplicaRegion(replica).build());
    }
    meridian.waitUntilRegionsAgree();
    importMaterial(EU, OLD_BYTES, ImportType.Value.EXISTING_KEY_MATERIAL);
    importMaterial(AP, OLD_BYTES, ImportType.Value.EXISTING_KEY_MATERIAL);
    Map<String, ByteString> before = encryptEverywhere();

    // Every replica imports the new material, but the primary does not hear of it from one of them.
    String newId = importMaterial(US, NEW_BYTES, ImportType.Value.NEW_KEY_MATERIAL);
    meridian.waitUntilRegionsAgree();
    ChaosGrpc.ChaosBlockingStub chaos = ChaosGrpc.newBlockingStub(channel);
    Fault cut = Fault.newBuilder().setRegion(AP).setCut(Empty.getDefaultInstance()).build();
    chaos.addFault(AddFaultRequest.newBuilder().setFault(cut).build());
    importMaterial(AP, NEW_BYTES, ImportType.Value.EXISTING_KEY_MATERIAL);
    importMaterial(EU, NEW_BYTES, ImportType.Value.EXISTING_KEY_MATERIAL);
    Map<String, ByteString> during = encryptEverywhere();
    assertEquals("PENDING_MULTI_REGION_IMPORT_AND_ROTATION", state(US, newId));
    RotateKeyOnDemandRequest rotate = RotateKeyOnDemandRequest.newBuilder().setKeyId(key).build();
    ErrorInfo refused =
        errorInfo(
            assertThrows(StatusRuntimeException.class, () -> kms(US).rotateKeyOnDemand(rotate)));
    assertEquals("KMSInvalidStateException", refused.getReason());
    assertEquals("true", refused.getMetadataOrThrow("definite"));

    chaos.clearFaults(ClearFaultsRequest.getDefaultInstance());
    meridian.waitUntilRegionsAgree();
    assertEquals("PENDING_ROTATION", state(US, newId));
    kms(US).rotateKeyOnDemand(rotate);
    meridian.waitUntilRegionsAgree();
    Map<String, ByteString> after = encryptEverywhere();

    for (String region : REGIONS) {
      assertEquals("NON_CURRENT", state(region, oldId));
      assertEquals("CURRENT", state(region, newId));
      assertDecrypts(region, before, oldId);
      assertDecrypts(region, during, oldId);
      assertDecrypts(region, after, newId);
    }
  }

  /** Returns the ID of the material. */
  private String importMaterial(String region, byte[] material, ImportType.Value type)
      throws GeneralSecurityException {
    GetParametersForImportResponse parameters =
        kms(region).getParametersForImport(
            GetParametersForImportRequest.newBuilder()
                .setKeyId(key)
                .setWrappingAlgorithm(WrappingAlgorithm.Value.RSAES_OAEP_SHA_256.name())
                .setWrappingKeySpec(WrappingKeySpec.Value.RSA_2048.name())
                .build());
    byte[] wrapped = Wrapping.wrap(parameters.getPublicKey().toByteArray(), material);
    ImportKeyMaterialRequest request =
        ImportKeyMaterialRequest.newBuilder()
            .setKeyId(key)
            .setImportToken(parameters.getImportToken())
            .setEncryptedKeyMaterial(ByteString.copyFrom(wrapped))
            .setExpirationModel(ExpirationModel.Value.KEY_MATERIAL_DOES_NOT_EXPIRE.name())
            .setImportType(type.name())
            .build();
    return kms(region).importKeyMaterial(request).getKeyMaterialId();
  }

  /** Encrypts the name of each region there, and returns the ciphertexts by that name. */
  private Map<String, ByteString> encryptEverywhere() {
    Map<String, ByteString> ciphertexts = new HashMap<>();
    for (String region : REGIONS) {
      ByteString name = ByteString.copyFromUtf8(region);
      EncryptRequest request = EncryptRequest.newBuilder().setKeyId(key).setPlaintext(name).build();
      ciphertexts.put(region, kms(region).encrypt(request).getCiphertextBlob());
    }
    return ciphertexts;
  }

  private void assertDecrypts(String region, Map<String, ByteString> blobs, String materialId) {
    blobs.forEach((plaintext, blob) -> {
      DecryptResponse decrypted =
          kms(region).decrypt(DecryptRequest.newBuilder().setCiphertextBlob(blob).build());
      assertEquals(plaintext, decrypted.getPlaintext().toStringUtf8());
      assertEquals(materialId, decrypted.getKeyMaterialId());
    });
  }

  private String state(String region, String materialId) {
    ListKeyRotationsRequest request =
        ListKeyRotationsRequest.newBuilder()
            .setKeyId(key)
            .setIncludeKeyMaterial(IncludeKeyMaterial.Value.ALL_KEY_MATERIAL.name())
            .build();
    return kms(region).listKeyRotations(request).getRotationsList().stream()
        .filter(material -> material.getKeyMaterialId().equals(materialId))
        .findFirst()
        .orElseThrow()
        .getKeyMaterialState();
  }
}
