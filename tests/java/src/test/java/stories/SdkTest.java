package stories;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.security.GeneralSecurityException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import meridian.junit.Cluster;
import meridian.junit.Meridian;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.kms.KmsClient;
import software.amazon.awssdk.services.kms.model.AlgorithmSpec;
import software.amazon.awssdk.services.kms.model.DecryptResponse;
import software.amazon.awssdk.services.kms.model.ExpirationModelType;
import software.amazon.awssdk.services.kms.model.GetParametersForImportResponse;
import software.amazon.awssdk.services.kms.model.ImportType;
import software.amazon.awssdk.services.kms.model.IncludeKeyMaterial;
import software.amazon.awssdk.services.kms.model.KeyMaterialState;
import software.amazon.awssdk.services.kms.model.KmsInvalidStateException;
import software.amazon.awssdk.services.kms.model.OriginType;
import software.amazon.awssdk.services.kms.model.WrappingKeySpec;

/** The AWS SDK for Java v2, unmodified, against a cluster of three regions. */
@Meridian
class SdkTest {
  private static final String US = "us-east-1";
  private static final String EU = "eu-west-1";
  private static final String AP = "ap-southeast-2";
  private static final List<String> REGIONS = List.of(US, EU, AP);
  private static final byte[] OLD_BYTES = "1".repeat(32).getBytes(US_ASCII);
  private static final byte[] NEW_BYTES = "2".repeat(32).getBytes(US_ASCII);

  private final Cluster meridian;
  private String key;

  SdkTest(Cluster meridian) {
    this.meridian = meridian;
  }

  @Test
  void importCutHealRotateAndDecryptEverywhere() throws GeneralSecurityException {
    KmsClient us = meridian.kms(US);
    key = us.createKey(r -> r.multiRegion(true).origin(OriginType.EXTERNAL)).keyMetadata().keyId();

    String oldId = importMaterial(US, OLD_BYTES, ImportType.NEW_KEY_MATERIAL);
    us.replicateKey(r -> r.keyId(key).replicaRegion(EU));
    us.replicateKey(r -> r.keyId(key).replicaRegion(AP));
    meridian.waitUntilRegionsAgree();
    importMaterial(EU, OLD_BYTES, ImportType.EXISTING_KEY_MATERIAL);
    importMaterial(AP, OLD_BYTES, ImportType.EXISTING_KEY_MATERIAL);
    Map<String, SdkBytes> before = encryptEverywhere();

    // Every replica imports the new material, but the primary does not hear of it from one of them.
    String newId = importMaterial(US, NEW_BYTES, ImportType.NEW_KEY_MATERIAL);
    meridian.waitUntilRegionsAgree();
    meridian.cut(AP, US);
    meridian.cut(AP, EU);
    importMaterial(AP, NEW_BYTES, ImportType.EXISTING_KEY_MATERIAL);
    importMaterial(EU, NEW_BYTES, ImportType.EXISTING_KEY_MATERIAL);
    Map<String, SdkBytes> during = encryptEverywhere();
    assertEquals(KeyMaterialState.PENDING_MULTI_REGION_IMPORT_AND_ROTATION, state(US, newId));
    assertThrows(KmsInvalidStateException.class, () -> us.rotateKeyOnDemand(r -> r.keyId(key)));

    meridian.heal();
    meridian.waitUntilRegionsAgree();
    assertEquals(KeyMaterialState.PENDING_ROTATION, state(US, newId));
    us.rotateKeyOnDemand(r -> r.keyId(key));
    meridian.waitUntilRegionsAgree();
    Map<String, SdkBytes> after = encryptEverywhere();

    for (String region : REGIONS) {
      assertEquals(KeyMaterialState.NON_CURRENT, state(region, oldId));
      assertEquals(KeyMaterialState.CURRENT, state(region, newId));
      assertDecrypts(region, before, oldId);
      assertDecrypts(region, during, oldId);
      assertDecrypts(region, after, newId);
    }
  }

  /** Returns the ID of the material. */
  private String importMaterial(String region, byte[] material, ImportType type)
      throws GeneralSecurityException {
    KmsClient kms = meridian.kms(region);
    GetParametersForImportResponse parameters =
        kms.getParametersForImport(r -> r.keyId(key)
            .wrappingAlgorithm(AlgorithmSpec.RSAES_OAEP_SHA_256)
            .wrappingKeySpec(WrappingKeySpec.RSA_2048));
    byte[] wrapped = Wrapping.wrap(parameters.publicKey().asByteArray(), material);
    return kms.importKeyMaterial(r -> r.keyId(key)
            .importToken(parameters.importToken())
            .encryptedKeyMaterial(SdkBytes.fromByteArray(wrapped))
            .expirationModel(ExpirationModelType.KEY_MATERIAL_DOES_NOT_EXPIRE)
            .importType(type))
        .keyMaterialId();
  }

  /** Encrypts the name of each region there, and returns the ciphertexts by that name. */
  private Map<String, SdkBytes> encryptEverywhere() {
    Map<String, SdkBytes> ciphertexts = new HashMap<>();
    for (String region : REGIONS) {
      SdkBytes name = SdkBytes.fromUtf8String(region);
      KmsClient kms = meridian.kms(region);
      ciphertexts.put(region, kms.encrypt(r -> r.keyId(key).plaintext(name)).ciphertextBlob());
    }
    return ciphertexts;
  }

  private void assertDecrypts(String region, Map<String, SdkBytes> ciphertexts, String materialId) {
    ciphertexts.forEach((plaintext, ciphertext) -> {
      DecryptResponse decrypted = meridian.kms(region).decrypt(r -> r.ciphertextBlob(ciphertext));
      assertEquals(plaintext, decrypted.plaintext().asUtf8String());
      assertEquals(materialId, decrypted.keyMaterialId());
    });
  }

  private KeyMaterialState state(String region, String materialId) {
    return meridian.kms(region)
        .listKeyRotations(r -> r.keyId(key).includeKeyMaterial(IncludeKeyMaterial.ALL_KEY_MATERIAL))
        .rotations()
        .stream()
        .filter(material -> material.keyMaterialId().equals(materialId))
        .findFirst()
        .orElseThrow()
        .keyMaterialState();
  }
}
