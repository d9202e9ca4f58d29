package stories;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.junit.jupiter.api.Assertions.assertArrayEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import com.amazonaws.encryptionsdk.AwsCrypto;
import java.util.List;
import java.util.Map;
import meridian.junit.Cluster;
import meridian.junit.Meridian;
import org.junit.jupiter.api.Test;
import software.amazon.cryptography.materialproviders.IKeyring;
import software.amazon.cryptography.materialproviders.MaterialProviders;
import software.amazon.cryptography.materialproviders.model.CollectionOfErrors;
import software.amazon.cryptography.materialproviders.model.CreateAwsKmsMrkDiscoveryMultiKeyringInput;
import software.amazon.cryptography.materialproviders.model.CreateAwsKmsMrkMultiKeyringInput;
import software.amazon.cryptography.materialproviders.model.MaterialProvidersConfig;

/** The AWS Encryption SDK for Java, unmodified, with multi-Region keyrings. */
@Meridian
class EncryptionSdkTest {
  private static final String US = "us-east-1";
  private static final String EU = "eu-west-1";
  private static final String AP = "ap-southeast-2";
  private static final Map<String, String> CONTEXT = Map.of("purpose", "test");
  private static final byte[] PLAINTEXT = "hello".getBytes(UTF_8);

  private final AwsCrypto crypto = AwsCrypto.standard();
  private final MaterialProviders providers =
      MaterialProviders.builder()
          .MaterialProvidersConfig(MaterialProvidersConfig.builder().build())
          .build();
  private final Cluster meridian;

  EncryptionSdkTest(Cluster meridian) {
    this.meridian = meridian;
  }

  @Test
  void replicasDecryptWhileThePrimaryRegionIsDown() {
    String key = meridian.importedKey().regions(US, EU, AP).create();
    IKeyring primary = keyring(key, US);
    byte[] message = crypto.encryptData(primary, PLAINTEXT, CONTEXT).getResult();
    assertArrayEquals(PLAINTEXT, decrypt(primary, message));

    meridian.crash(US);
    assertThrows(CollectionOfErrors.class, () -> decrypt(primary, message));
    assertArrayEquals(PLAINTEXT, decrypt(keyring(key, EU), message));
    // It tries the region that is down first.
    assertArrayEquals(PLAINTEXT, decrypt(discoveryKeyring(US, AP), message));
  }

  private byte[] decrypt(IKeyring keyring, byte[] message) {
    return crypto.decryptData(keyring, message, CONTEXT).getResult();
  }

  private IKeyring keyring(String key, String region) {
    return providers.CreateAwsKmsMrkMultiKeyring(
        CreateAwsKmsMrkMultiKeyringInput.builder()
            .generator(meridian.kms(region).describeKey(r -> r.keyId(key)).keyMetadata().arn())
            .clientSupplier(input -> meridian.kms(input.region()))
            .build());
  }

  private IKeyring discoveryKeyring(String... regions) {
    return providers.CreateAwsKmsMrkDiscoveryMultiKeyring(
        CreateAwsKmsMrkDiscoveryMultiKeyringInput.builder()
            .regions(List.of(regions))
            .clientSupplier(input -> meridian.kms(input.region()))
            .build());
  }
}
