package meridian.junit;

import static org.junit.jupiter.api.Assertions.assertThrows;
import static org.junit.jupiter.api.Assertions.assertTrue;

import java.io.IOException;
import java.net.Socket;
import java.net.URI;
import java.nio.file.Path;
import org.junit.jupiter.api.function.Executable;
import software.amazon.awssdk.services.kms.KmsClient;

final class Helpers {
  static final String US = "us-east-1";
  static final String EU = "eu-west-1";
  static final String AP = "ap-southeast-2";
  static final String SEED = "src/test/resources/seed.yaml";
  static final String ENFORCED_SEED = "src/test/resources/enforced.yaml";

  private Helpers() {}

  static int countKeys(KmsClient kms) {
    return kms.listKeys().keys().size();
  }

  static void assertFailsWith(String expected, Executable call) {
    String message = assertThrows(MeridianException.class, call).getMessage();
    assertTrue(message.contains(expected), message);
  }

  static boolean isListening(URI endpoint) {
    try (Socket socket = new Socket(endpoint.getHost(), endpoint.getPort())) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  /** Another JVM, because a test cannot change the environment of its own. */
  static ProcessBuilder jvm(Class<?> main) {
    String java = Path.of(System.getProperty("java.home"), "bin", "java").toString();
    ProcessBuilder command =
        new ProcessBuilder(java, "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", main.getName());
    command.environment().put("CLASSPATH", System.getProperty("java.class.path"));
    return command;
  }
}
