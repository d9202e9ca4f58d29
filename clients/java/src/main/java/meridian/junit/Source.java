package meridian.junit;

import com.google.gson.JsonArray;
import com.google.gson.JsonParseException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Where a cluster comes from: a new process, a reused one, a lease from {@code meridian test}, or
 * MERIDIAN_ENDPOINT.
 *
 * @param isExternal whether MERIDIAN_ENDPOINT names it
 * @param variables null unless it is a lease
 */
record Source(
    String endpoint,
    List<String> regions,
    boolean isExternal,
    Variables variables,
    Runnable release) {

  private static final ProcessPool POOL = new ProcessPool();

  static Source find(List<String> regions, Path seedFile, Transport transport, boolean reuse) {
    Optional<String> harness = Program.variable("MERIDIAN_HARNESS");
    if (harness.isPresent()) {
      return lease(harness.get(), regions, seedFile, transport);
    }
    Optional<String> endpoint = Program.variable("MERIDIAN_ENDPOINT");
    if (endpoint.isPresent() && regions.isEmpty() && seedFile == null) {
      return connect(endpoint.get().replaceFirst("/$", ""), transport);
    }
    if (!reuse) {
      ClusterProcess process = ClusterProcess.start(regions, seedFile);
      return of(process, process::stop);
    }
    ProcessPool.Key key = ProcessPool.Key.of(regions, seedFile);
    ClusterProcess idle = POOL.take(key);
    ClusterProcess process =
        idle != null && idle.resetOrStop(transport)
            ? idle
            : ClusterProcess.start(regions, seedFile);
    return of(process, () -> POOL.put(key, process));
  }

  private static Source of(ClusterProcess process, Runnable release) {
    return new Source(process.endpoint(), process.regions(), false, null, release);
  }

  private static Source connect(String endpoint, Transport transport) {
    JsonArray listed;
    try {
      String text = transport.exchange("GET", endpoint + "/regions", "", Duration.ZERO);
      listed = Transport.GSON.fromJson(text, JsonArray.class);
    } catch (MeridianException | IllegalArgumentException | JsonParseException e) {
      throw new MeridianException("MERIDIAN_ENDPOINT", e);
    }
    return new Source(endpoint, Transport.members(listed, "region"), true, null, () -> {});
  }

  private static Source lease(
      String harness, List<String> regions, Path seedFile, Transport transport) {
    Map<String, Object> wanted = new HashMap<>();
    if (!regions.isEmpty()) {
      wanted.put("regions", regions);
    }
    if (seedFile != null) {
      wanted.put("seed_file", seedFile.toAbsolutePath().toString());
    }
    String url = harness + "/clusters";
    Lease lease = Transport.GSON.fromJson(transport.send("POST", url, wanted), Lease.class);
    return new Source(
        lease.endpoint(),
        List.copyOf(lease.regions()),
        false,
        lease.environment(),
        () -> transport.send("DELETE", url + "/" + lease.id(), null));
  }

  private record Lease(String id, String endpoint, List<String> regions, Variables environment) {}
}
