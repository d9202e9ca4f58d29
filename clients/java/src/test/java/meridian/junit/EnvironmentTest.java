package meridian.junit;

import static meridian.junit.Helpers.EU;
import static meridian.junit.Helpers.assertFailsWith;
import static meridian.junit.Helpers.countKeys;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.kms.KmsClient;

@Meridian
class EnvironmentTest {
  /** Creates a key with a client as an application builds it, if that points at the cluster. */
  static void createKeyWithOwnClient(URI endpoint) {
    try (KmsClient kms = KmsClient.builder().region(Region.of(EU)).build()) {
      assertEquals(Optional.of(endpoint), kms.serviceClientConfiguration().endpointOverride());
      kms.createKey();
    }
  }

  @Test
  void systemPropertiesRedirectOwnClientsUntilClose(Cluster meridian) {
    meridian.setSystemProperties();
    meridian.setSystemProperties();
    createKeyWithOwnClient(meridian.endpoint());
    assertEquals(1, countKeys(meridian.kms(EU)));
    Path config = Path.of(System.getProperty("aws.configFile"));
    assertTrue(Files.exists(config));

    try (Cluster other = Cluster.builder().forTest()) {
      assertFailsWith("@ResourceLock", other::setSystemProperties);
      meridian.close();
      assertNull(System.getProperty("aws.endpointUrlKms"));
      assertFalse(Files.exists(config.getParent()));
      other.setSystemProperties();
    }
  }

  @Test
  @Meridian(realAws = true)
  void realAwsKeepsTheCredentialsInSystemProperties(Cluster meridian) {
    System.setProperty("aws.sessionToken", "made-up");
    try {
      meridian.setSystemProperties();
      assertEquals(meridian.endpoint().toString(), System.getProperty("aws.endpointUrlKms"));
      assertEquals("made-up", System.getProperty("aws.sessionToken"));
      assertNull(System.getProperty("aws.accessKeyId"));
    } finally {
      System.clearProperty("aws.sessionToken");
    }
  }

  @Test
  void childProcessGetsTestCredentials(Cluster meridian) {
    ProcessBuilder command = new ProcessBuilder();
    Map<String, String> environment = command.environment();
    environment.put("AWS_ACCESS_KEY_ID", "AKIAMADEUP");
    environment.put("AWS_SESSION_TOKEN", "made-up");
    environment.put("UNRELATED", "kept");
    meridian.applyEnvironment(command);
    assertEquals(meridian.endpoint().toString(), environment.get("AWS_ENDPOINT_URL_KMS"));
    assertEquals(meridian.grpcTarget(), environment.get("MERIDIAN_GRPC_TARGET"));
    assertEquals("test", environment.get("AWS_ACCESS_KEY_ID"));
    assertNull(environment.get("AWS_SESSION_TOKEN"));
    assertEquals("kept", environment.get("UNRELATED"));
  }
}
