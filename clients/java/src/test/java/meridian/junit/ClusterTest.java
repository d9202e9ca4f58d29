package meridian.junit;

import static meridian.junit.Helpers.AP;
import static meridian.junit.Helpers.EU;
import static meridian.junit.Helpers.US;
import static meridian.junit.Helpers.assertFailsWith;
import static meridian.junit.Helpers.countKeys;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.time.Duration;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.kms.KmsAsyncClient;
import software.amazon.awssdk.services.kms.KmsClient;
import software.amazon.awssdk.services.kms.model.KeyMetadata;
import software.amazon.awssdk.services.kms.model.KmsException;
import software.amazon.awssdk.services.kms.model.OriginType;

@Meridian
class ClusterTest {
  @Test
  void dataOutlivesItsRegion(Cluster meridian) {
    String key = meridian.importedKey().create();
    SdkBytes hello = SdkBytes.fromUtf8String("hello");
    SdkBytes blob = meridian.kms(US).encrypt(r -> r.keyId(key).plaintext(hello)).ciphertextBlob();

    meridian.crash(US);
    assertThrows(KmsException.class, () -> meridian.kms(US).decrypt(r -> r.ciphertextBlob(blob)));
    assertEquals(hello, meridian.kms(EU).decrypt(r -> r.ciphertextBlob(blob)).plaintext());
  }

  @Test
  @Meridian(seedFile = Helpers.SEED, regions = {EU, US})
  void resetReturnsToTheSeed(Cluster meridian) {
    assertEquals(List.of(EU, US), meridian.regions().subList(0, 2));
    KmsClient kms = meridian.kms(US);
    kms.createKey();
    meridian.reset();
    assertEquals(1, countKeys(kms));
    kms.describeKey(r -> r.keyId("alias/seeded"));
  }

  @Test
  void clockAdvancesInAllRegionsOrInOne(Cluster meridian) {
    Instant before = meridian.now(US);
    meridian.advanceClock(Duration.ofDays(2));
    meridian.advanceClock(Duration.ofDays(1), EU);
    assertEquals(2, Duration.between(before, meridian.now(US)).toDays());
    assertEquals(3, Duration.between(before, meridian.now(EU)).toDays());
    assertThrows(IllegalArgumentException.class, () -> meridian.advanceClock(Duration.ofMillis(1)));
    assertThrows(IllegalArgumentException.class, () -> meridian.advanceClock(Duration.ofDays(-1)));
    assertFailsWith("mars-1", () -> meridian.now("mars-1"));
  }

  @Test
  void importedKeyHasItsAliasAndRegions(Cluster meridian) {
    String id = meridian.importedKey().regions(EU, US).alias("pay").material(new byte[32]).create();
    KeyMetadata key = meridian.kms(US).describeKey(r -> r.keyId("alias/pay")).keyMetadata();
    assertEquals(id, key.keyId());
    assertEquals(OriginType.EXTERNAL, key.origin());
    assertEquals(EU, key.multiRegionConfiguration().primaryKey().region());
    assertEquals(0, countKeys(meridian.kms(AP)));
    assertFailsWith("holds 5 bytes", () -> meridian.importedKey().material(new byte[5]).create());
  }

  @Test
  void waitingSaysWhyRegionsDoNotAgree(Cluster meridian) {
    String key = meridian.kms(US).createKey(r -> r.multiRegion(true)).keyMetadata().keyId();
    Fault cut = meridian.cut(US, EU);
    meridian.kms(US).replicateKey(r -> r.keyId(key).replicaRegion(EU));
    assertFailsWith(EU, () -> meridian.waitUntilRegionsAgree(Duration.ofMillis(100)));
    cut.heal();
    meridian.waitUntilRegionsAgree();
    assertEquals(1, countKeys(meridian.kms(EU)));
  }

  @Test
  void asyncClientCanBeConfigured(Cluster meridian) {
    try (KmsAsyncClient kms = meridian.configure(KmsAsyncClient.builder(), EU).build()) {
      kms.createKey().join();
    }
    assertEquals(1, countKeys(meridian.kms(EU)));
  }
}
