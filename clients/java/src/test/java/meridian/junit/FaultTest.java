package meridian.junit;

import static meridian.junit.Helpers.EU;
import static meridian.junit.Helpers.US;
import static meridian.junit.Helpers.assertFailsWith;
import static meridian.junit.Helpers.countKeys;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.google.gson.JsonArray;
import com.google.gson.JsonParser;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.services.kms.KmsClient;
import software.amazon.awssdk.services.kms.model.KmsException;

@Meridian
class FaultTest {
  @Test
  @SuppressWarnings("try")
  void faultEndsWithItsBlock(Cluster meridian) {
    KmsClient kms = meridian.kms(US);
    Calls createKey = Calls.in(US).operation("CreateKey");
    try (Fault denied = meridian.refuse(createKey, "AccessDeniedException")) {
      KmsException refused = assertThrows(KmsException.class, kms::createKey);
      assertEquals("AccessDeniedException", refused.awsErrorDetails().errorCode());
      assertEquals(0, countKeys(kms));
    }
    kms.createKey();
  }

  @Test
  void retryAfterLostAnswerCreatesSecondKey(Cluster meridian) {
    meridian.loseAnswers(Calls.in(US).operation("CreateKey").first(1));
    meridian.kms(US).createKey();
    assertEquals(2, countKeys(meridian.kms(US)));
  }

  @Test
  void staleRegionHidesNewKeyUntilHealed(Cluster meridian) {
    KmsClient kms = meridian.kms(US);
    Fault stale = meridian.stale(US, Duration.ofMinutes(1));
    kms.createKey();
    assertEquals(0, countKeys(kms));
    meridian.heal();
    assertEquals(1, countKeys(kms));
    stale.heal();
  }

  @Test
  void profileAndRawFaultAreListed(Cluster meridian) {
    Fault fault = meridian.inject("""
        {"calls": {"region": "eu-west-1"}, "delay": {"by_ms": 5}}""");
    assertEquals(1, faults(meridian).size());
    assertEquals(fault.id(), faults(meridian).get(0).getAsJsonObject().get("id").getAsString());
    meridian.setProfile("aws-typical");
    assertTrue(faults(meridian).size() > 1);
  }

  @Test
  void invalidFaultFailsWithItsCause(Cluster meridian) {
    assertFailsWith("mars-1", () -> meridian.cut(US, "mars-1"));
    assertFailsWith("no such", () -> meridian.setProfile("no such"));
    assertThrows(IllegalArgumentException.class, () -> meridian.inject("{"));
  }

  @Test
  void faultCanNameNode(Cluster meridian) {
    meridian.stale(EU + "/2", Duration.ofSeconds(1));
    meridian.crash(EU + "/leader");
    String nodes = String.join(" ", Transport.members(faults(meridian), "node"));
    assertTrue(nodes.matches("eu-west-1/\\d eu-west-1/\\d"), nodes);
  }

  @Test
  void keyTimesOutAcrossCut(Cluster meridian) {
    meridian.cut(US, EU);
    assertFailsWith("timed out", meridian.importedKey().timeout(Duration.ofSeconds(1))::create);
  }

  private static JsonArray faults(Cluster meridian) {
    String listed = meridian.request("GET", "/chaos/faults", null);
    return JsonParser.parseString(listed).getAsJsonObject().getAsJsonArray("faults");
  }
}
