package stories;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URI;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.kms.KmsClient;

/**
 * Uses the AWS SDK's default configuration, as an application that knows nothing of Meridian does.
 * It runs only by name: {@code meridian test -- mvn test -Dtest=Application}.
 */
class Application {
  @Test
  void createsKey() {
    try (KmsClient kms = KmsClient.builder().region(Region.EU_WEST_1).build()) {
      // A failing test must not call AWS.
      URI endpoint = kms.serviceClientConfiguration().endpointOverride().orElseThrow();
      assertEquals("127.0.0.1", endpoint.getHost());
      assertTrue(kms.createKey().keyMetadata().arn().startsWith("arn:aws:kms:eu-west-1:"));
    }
  }
}
