package meridian.junit;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** The options of a multi-Region key with imported material; see {@link Cluster#importedKey}. */
public final class ImportedKey {
  private final Cluster cluster;
  private List<String> regions;
  private String alias;
  private byte[] material;
  // Under aws-worst a replica takes 3 minutes, and each write can stay invisible for 5.
  private Duration timeout = Duration.ofMinutes(20);

  ImportedKey(Cluster cluster) {
    this.cluster = cluster;
    this.regions = cluster.regions();
  }

  /** Its regions. Default: all regions of the cluster. */
  public ImportedKey regions(String primary, String... replicas) {
    regions = new ArrayList<>(List.of(primary));
    regions.addAll(List.of(replicas));
    return this;
  }

  /** Its alias in each region, with or without {@code alias/}. */
  public ImportedKey alias(String name) {
    alias = name;
    return this;
  }

  /** Its 32 bytes, or 16 in China. Default: random. */
  public ImportedKey material(byte[] bytes) {
    material = bytes.clone();
    return this;
  }

  /** How long {@link #create} waits before it throws with the cause. Default: 20 minutes. */
  public ImportedKey timeout(Duration limit) {
    timeout = limit;
    return this;
  }

  /** Creates the key, and returns its ID once it is enabled in all its regions. */
  public String create() {
    cluster.checkOpen();
    ProcessBuilder command =
        Program.command("key", "create", "--output=json", "--origin=external", "--multi-region");
    List<String> arguments = command.command();
    arguments.add("--endpoint=" + cluster.endpoint());
    arguments.add("--region=" + regions.get(0));
    regions.stream().skip(1).forEach(replica -> arguments.add("--replicate-to=" + replica));
    if (alias != null) {
      arguments.add("--alias=" + alias);
    }
    arguments.add(material == null ? "--material=random" : "--material=/dev/stdin");
    arguments.add("--timeout=" + timeout.toMillis() + "ms");
    command.environment().put("MERIDIAN_CLIENT", "fixture");
    Variables.of(cluster.clientCredentials()).applyTo(command);
    byte[] stdin = material == null ? new byte[0] : material;
    return Program.runJson(command, stdin).get("key_id").getAsString();
  }
}
