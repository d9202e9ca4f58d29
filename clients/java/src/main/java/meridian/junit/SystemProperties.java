package meridian.junit;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.atomic.AtomicBoolean;

/** Points the AWS SDK in this JVM at a cluster. Its system properties override the environment. */
final class SystemProperties {
  private static final Map<String, String> BY_VARIABLE =
      Map.ofEntries(
          Map.entry("AWS_ACCESS_KEY_ID", "aws.accessKeyId"),
          Map.entry("AWS_CONFIG_FILE", "aws.configFile"),
          Map.entry("AWS_EC2_METADATA_DISABLED", "aws.disableEc2Metadata"),
          Map.entry("AWS_ENDPOINT_URL", "aws.endpointUrl"),
          Map.entry("AWS_ENDPOINT_URL_IAM", "aws.endpointUrlIam"),
          Map.entry("AWS_ENDPOINT_URL_KMS", "aws.endpointUrlKms"),
          Map.entry("AWS_ENDPOINT_URL_STS", "aws.endpointUrlSts"),
          Map.entry("AWS_REGION", "aws.region"),
          Map.entry("AWS_SECRET_ACCESS_KEY", "aws.secretAccessKey"),
          Map.entry("AWS_SESSION_TOKEN", "aws.sessionToken"),
          Map.entry("AWS_SHARED_CREDENTIALS_FILE", "aws.sharedCredentialsFile"),
          Map.entry("AWS_USE_DUALSTACK_ENDPOINT", "aws.useDualstackEndpoint"),
          Map.entry("AWS_USE_FIPS_ENDPOINT", "aws.useFipsEndpoint"));
  private static final String NON_PROXY_HOSTS = "http.nonProxyHosts";
  private static final AtomicBoolean IN_USE = new AtomicBoolean();

  private SystemProperties() {}

  /** Sets the properties that correspond to the variables. The result restores them. */
  static Runnable set(Variables variables) {
    if (IN_USE.getAndSet(true)) {
      throw new MeridianException(
          "another cluster has set the system properties: give parallel tests"
              + " @ResourceLock(Resources.SYSTEM_PROPERTIES), or use kms(region)");
    }
    // A null value clears the property.
    Map<String, String> values = new HashMap<>();
    if (variables.unset().contains("AWS_SESSION_TOKEN")) {
      values.put("aws.sessionToken", null);
    }
    BY_VARIABLE.forEach((variable, property) -> {
      if (variables.set().containsKey(variable)) {
        values.put(property, variables.set().get(variable));
      }
    });
    // The user's own region, and endpoint for other services, stay as they do in the environment.
    for (String name : List.of("aws.region", "aws.endpointUrl")) {
      if (System.getProperty(name) != null) {
        values.remove(name);
      }
    }
    // The SDK reads this property instead of NO_PROXY, which has the user's hosts and ours.
    String hosts = variables.set().get("NO_PROXY").replace(',', '|');
    String own = System.getProperty(NON_PROXY_HOSTS);
    values.put(NON_PROXY_HOSTS, own == null ? hosts : own + "|" + hosts);

    Map<String, String> previous = new HashMap<>();
    values.forEach((name, value) -> previous.put(name, assign(name, value)));
    return () -> {
      previous.forEach(SystemProperties::assign);
      IN_USE.set(false);
    };
  }

  private static String assign(String name, String value) {
    return value == null ? System.clearProperty(name) : System.setProperty(name, value);
  }
}
