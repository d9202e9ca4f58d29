package meridian.junit;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.auth.credentials.AwsSessionCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.client.builder.AwsClientBuilder;
import software.amazon.awssdk.http.apache5.Apache5HttpClient;
import software.amazon.awssdk.http.apache5.ProxyConfiguration;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.kms.KmsClient;

/**
 * A multi-region test cluster with the AWS KMS API, usable until {@link #close}. It is thread-safe.
 * Its methods throw {@link MeridianException} if a request to the cluster fails.
 */
public final class Cluster implements AutoCloseable {
  private static final Duration AGREE_TIMEOUT = Duration.ofSeconds(30);

  private final Source source;
  private final Transport transport;
  private final AwsCredentials clientCredentials;
  private final boolean realAws;
  private final Map<String, KmsClient> clients = new HashMap<>();
  private final Deque<Runnable> onClose = new ArrayDeque<>();
  private Variables variables;
  private boolean hasSystemProperties;
  private volatile boolean closed;

  private Cluster(Builder options, boolean reuse) {
    Optional<AwsCredentials> given = Optional.ofNullable(options.credentials);
    clientCredentials = given.orElse(AwsBasicCredentials.create("test", "test"));
    transport = new Transport(given.orElseGet(Cluster::credentialsOfEnvironment));
    source = Source.find(options.regions, options.seedFile, transport, reuse);
    realAws = options.realAws;
    variables = source.variables();
  }

  /** For a cluster outside the extension, for example one that several classes share. */
  public static Builder builder() {
    return new Builder();
  }

  /** The URL of the cluster endpoint, which serves all regions. */
  public URI endpoint() {
    return URI.create(source.endpoint());
  }

  /** The cluster endpoint as {@code host:port}, for a gRPC channel. */
  public String grpcTarget() {
    URI url = endpoint();
    int defaultPort = url.getScheme().equals("https") ? 443 : 80;
    return url.getHost() + ":" + (url.getPort() < 0 ? defaultPort : url.getPort());
  }

  /** The regions that the cluster started with. */
  public List<String> regions() {
    return source.regions();
  }

  /** The client for a region. It uses no proxy, and is closed with the cluster. */
  public synchronized KmsClient kms(String region) {
    checkOpen();
    return clients.computeIfAbsent(region, name -> {
      ProxyConfiguration noProxy =
          ProxyConfiguration.builder()
              .useSystemPropertyValues(false)
              .useEnvironmentVariableValues(false)
              .build();
      KmsClient client =
          configure(KmsClient.builder(), name)
              .httpClientBuilder(Apache5HttpClient.builder().proxyConfiguration(noProxy))
              .build();
      onClose.push(client::close);
      return client;
    });
  }

  /** Sets endpoint, region and credentials in the builder of any KMS, STS or IAM client. */
  public <B extends AwsClientBuilder<B, ?>> B configure(B builder, String region) {
    return builder
        .endpointOverride(endpoint())
        .region(Region.of(region))
        .credentialsProvider(StaticCredentialsProvider.create(clientCredentials))
        .fipsEnabled(false)
        .dualstackEnabled(false);
  }

  /** Points a child process at the cluster, with test credentials in place of the user's. */
  public ProcessBuilder applyEnvironment(ProcessBuilder command) {
    variables().applyTo(command);
    return command;
  }

  /**
   * Points the AWS clients that this JVM builds from now on at the cluster, until it is closed.
   * Only one cluster can do so at a time.
   */
  public synchronized void setSystemProperties() {
    Variables wanted = variables();
    if (!hasSystemProperties) {
      onClose.push(SystemProperties.set(wanted));
      hasSystemProperties = true;
    }
  }

  /** Restores the initial state: keys, principals, faults and clock. */
  public void reset() {
    if (source.isExternal()) {
      throw new MeridianException(
          "a test cannot reset the shared cluster at MERIDIAN_ENDPOINT:"
              + " unset the variable, or run `meridian reset`");
    }
    send("POST", "/reset", null);
  }

  /** The time in a region. */
  public Instant now(String region) {
    return send("GET", "/clock", null).getAsJsonArray("regions").asList().stream()
        .map(JsonElement::getAsJsonObject)
        .filter(clock -> clock.get("region").getAsString().equals(region))
        .map(clock -> Instant.parse(clock.get("now").getAsString()))
        .findFirst()
        .orElseThrow(() -> new MeridianException("the cluster has no region " + region));
  }

  /**
   * Lets time pass for keys, replication, faults and quotas, rounded up to a millisecond. Returns
   * when all that falls due has happened.
   */
  public void skipTime(Duration duration) {
    if (duration.isNegative()) {
      throw new IllegalArgumentException(
          "cannot skip " + duration + ": the duration must be zero or more");
    }
    long ms = duration.plusMillis(1).minusNanos(1).toMillis();
    JsonObject response = send("POST", "/clock/skip", Map.of("milliseconds", ms));
    if (response.has("incomplete")) {
      throw new MeridianException(
          "the time was skipped, but a region has not caught up: "
              + response.get("incomplete").getAsString());
    }
  }

  /** Advances the clock by whole seconds, in the given regions or else in all. */
  public void advanceClock(Duration by, String... regions) {
    if (by.isNegative() || by.getNano() != 0) {
      throw new IllegalArgumentException("the clock only advances by whole seconds, not by " + by);
    }
    if (regions.length == 0) {
      send("POST", "/clock/advance", Map.of("seconds", by.toSeconds()));
    }
    for (String region : regions) {
      send("POST", "/clock/advance", Map.of("seconds", by.toSeconds(), "region", region));
    }
  }

  /** Describes a multi-Region key with imported material, which {@code create()} creates. */
  public ImportedKey importedKey() {
    return new ImportedKey(this);
  }

  /** Waits at most 30 seconds until all regions are in sync. */
  public void waitUntilRegionsAgree() {
    waitUntilRegionsAgree(AGREE_TIMEOUT);
  }

  /** Waits until all regions are in sync. After the timeout it throws with the reason. */
  public void waitUntilRegionsAgree(Duration timeout) {
    String url = url("/convergence?timeout_ms=" + timeout.toMillis());
    JsonObject response = transport.send("GET", url, null, timeout);
    if (!response.get("converged").getAsBoolean()) {
      String reason = response.get("reason").getAsString();
      throw new MeridianException("regions are not in sync after " + timeout + ": " + reason);
    }
  }

  /** Partitions the network between two regions or nodes. Clients still reach both. */
  public Fault cut(String one, String other) {
    Map<String, ?> link = Map.of("from", one, "to", other, "both_directions", true);
    return inject(Map.of("link", link, "cut", Map.of()));
  }

  /**
   * Crashes a region, or the node {@code REGION/ID} or {@code REGION/leader}. It restarts from its
   * disks when the fault ends.
   */
  public Fault crash(String region) {
    return inject(Map.of(regionOrNode(region), region, "crash", Map.of()));
  }

  /** Fails requests with an AWS error code, such as {@code ThrottlingException}. */
  public Fault refuse(Calls calls, String code) {
    return inject(calls.fault("refuse", Map.of("code", code)));
  }

  /** Drops responses. The requests still take effect. */
  public Fault loseAnswers(Calls calls) {
    return inject(calls.fault("lose", Map.of()));
  }

  /** Makes reads in a region or at a node lag, but never to before the fault started. */
  public Fault stale(String region, Duration by) {
    return inject(Map.of(regionOrNode(region), region, "stale", Map.of("by_ms", by.toMillis())));
  }

  /** Injects any fault, given as the JSON that {@code POST /chaos/faults} takes. */
  public Fault inject(String json) {
    return inject(
        Transport.parse(json)
            .orElseThrow(() -> new IllegalArgumentException("not a JSON object: " + json)));
  }

  private Fault inject(Object fault) {
    Fault injected = new Fault(this, send("POST", "/chaos/faults", fault).get("id").getAsString());
    // No reset will end it.
    if (source.isExternal()) {
      synchronized (this) {
        onClose.push(injected::heal);
      }
    }
    return injected;
  }

  /** Sets the replication lag: instant, aws-typical, aws-worst, adversarial or always-stale. */
  public void setProfile(String name) {
    send("PUT", "/chaos/profile/" + Transport.escape(name), null);
  }

  /** Ends all faults. */
  public void heal() {
    send("DELETE", "/chaos/faults", null);
  }

  /** Calls one of the cluster's own HTTP routes, and returns the response. The JSON may be null. */
  public String request(String method, String path, String json) {
    return transport.exchange(method, url(path), json == null ? "" : json, Duration.ZERO);
  }

  /** Releases the cluster. Later calls do nothing. */
  @Override
  public synchronized void close() {
    if (closed) {
      return;
    }
    onClose.addLast(() -> closed = true);
    onClose.addLast(source.release());
    RuntimeException failure = null;
    for (Runnable action : onClose) {
      try {
        action.run();
      } catch (RuntimeException e) {
        if (failure == null) {
          failure = e;
        } else {
          failure.addSuppressed(e);
        }
      }
    }
    if (failure != null) {
      throw failure;
    }
  }

  JsonObject send(String method, String path, Object document) {
    return transport.send(method, url(path), document);
  }

  AwsCredentials clientCredentials() {
    return clientCredentials;
  }

  boolean isClosed() {
    return closed;
  }

  /** Keeps a test away from a process that may belong to another test by now. */
  void checkOpen() {
    if (closed) {
      throw new IllegalStateException("the cluster is closed");
    }
  }

  private String url(String path) {
    checkOpen();
    return source.endpoint() + path;
  }

  private synchronized Variables variables() {
    checkOpen();
    if (variables == null) {
      variables = Variables.compute(source.endpoint(), regions().get(0), onClose::push);
    }
    return realAws ? variables.onlyKms() : variables.with(clientCredentials);
  }

  /** The field of a fault that takes this name. */
  private static String regionOrNode(String name) {
    return name.contains("/") ? "node" : "region";
  }

  private static AwsCredentials credentialsOfEnvironment() {
    String id = Program.variable("AWS_ACCESS_KEY_ID").orElse(null);
    String secret = Program.variable("AWS_SECRET_ACCESS_KEY").orElse(null);
    if (id == null || secret == null) {
      return null;
    }
    return Program.variable("AWS_SESSION_TOKEN")
        .<AwsCredentials>map(token -> AwsSessionCredentials.create(id, secret, token))
        .orElse(AwsBasicCredentials.create(id, secret));
  }

  /** The options of a cluster. */
  public static final class Builder {
    private List<String> regions = List.of();
    private Path seedFile;
    private AwsCredentials credentials;
    private boolean realAws;

    private Builder() {}

    /** Replaces the default regions us-east-1, eu-west-1 and ap-southeast-2. */
    public Builder regions(String... names) {
      regions = List.of(names);
      return this;
    }

    /** The keys and principals that the cluster starts with, and returns to at a reset. */
    public Builder seedFile(Path path) {
      seedFile = Objects.requireNonNull(path);
      return this;
    }

    /**
     * Signs all requests with this access key, for a seed that enforces authorization. By default
     * KMS calls use {@code test}, and faults, the clock and resets use AWS_ACCESS_KEY_ID.
     */
    public Builder credentials(String accessKeyId, String secretAccessKey) {
      if (accessKeyId.isEmpty() || secretAccessKey.isEmpty()) {
        throw new IllegalArgumentException("credentials need an access key ID and its secret");
      }
      credentials = AwsBasicCredentials.create(accessKeyId, secretAccessKey);
      return this;
    }

    /**
     * Makes {@link Cluster#applyEnvironment} and {@link Cluster#setSystemProperties} keep your AWS
     * credentials and configuration. Only KMS requests go to the cluster.
     */
    public Builder realAws() {
      realAws = true;
      return this;
    }

    /**
     * Starts a process, which exits when the cluster is closed or this JVM dies.
     *
     * <p>Under {@code meridian test} and {@code meridian hunt} it is a clean cluster of that run
     * instead. Otherwise, if MERIDIAN_ENDPOINT is set and no option names regions or a seed file,
     * it uses that cluster without a reset.
     */
    public Cluster start() {
      return new Cluster(this, false);
    }

    /** Like {@link #start}, but closing keeps the process, and a later call resets it. */
    public Cluster forTest() {
      return new Cluster(this, true);
    }
  }
}
