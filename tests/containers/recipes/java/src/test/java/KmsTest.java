import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.net.URI;
import org.junit.jupiter.api.Test;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.localstack.LocalStackContainer;
import org.testcontainers.utility.DockerImageName;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.kms.KmsClient;

/** Meridian with Testcontainers for Java. */
class KmsTest {
  private static KmsClient client(URI endpoint, String region) {
    return KmsClient.builder()
        .endpointOverride(endpoint)
        .region(Region.of(region))
        .credentialsProvider(() -> AwsBasicCredentials.create("test", "test"))
        .build();
  }

  @Test
  void replicaDecrypts() {
    try (var container = new GenericContainer<>("meridian:latest")) {
      container.withExposedPorts(4599).waitingFor(Wait.forHttp("/health")).start();
      var endpoint = URI.create("http://" + container.getHost() + ":" + container.getMappedPort(4599));
      try (var us = client(endpoint, "us-east-1");
          var eu = client(endpoint, "eu-west-1")) {
        var key = us.createKey(it -> it.multiRegion(true)).keyMetadata().keyId();
        us.replicateKey(it -> it.keyId(key).replicaRegion("eu-west-1"));
        var plaintext = SdkBytes.fromUtf8String("hello");
        var ciphertext = us.encrypt(it -> it.keyId(key).plaintext(plaintext)).ciphertextBlob();
        assertEquals(plaintext, eu.decrypt(it -> it.ciphertextBlob(ciphertext)).plaintext());
      }
    }
  }

  @Test
  void inPlaceOfLocalStack() throws Exception {
    var image =
        DockerImageName.parse("meridian-localstack:latest")
            .asCompatibleSubstituteFor("localstack/localstack");
    try (var localstack = new LocalStackContainer(image)) {
      localstack.withServices("kms").start();
      try (var kms = client(localstack.getEndpoint(), localstack.getRegion())) {
        var key = kms.createKey().keyMetadata().keyId();
        var listed = localstack.execInContainer("awslocal", "kms", "list-keys").getStdout();
        assertTrue(listed.contains(key), listed);
      }
    }
  }
}
