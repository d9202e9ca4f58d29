package meridian.junit;

import static meridian.junit.Helpers.US;
import static meridian.junit.Helpers.countKeys;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertThrows;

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
  void invalidJsonIsRefused(Cluster meridian) {
    assertThrows(IllegalArgumentException.class, () -> meridian.inject("{"));
  }
}
