import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.Optional.ofNullable;

import com.google.gson.FieldNamingPolicy;
import com.google.gson.Gson;
import com.google.gson.GsonBuilder;
import com.google.gson.JsonElement;
import com.google.gson.JsonParser;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Scanner;
import meridian.junit.Calls;
import meridian.junit.Cluster;
import meridian.junit.Fault;
import meridian.junit.ImportedKey;
import meridian.junit.MeridianException;

/** See client_programs.py. */
final class Driver {
  private final Map<String, Fault> faults = new HashMap<>();
  private Cluster meridian;

  private record Step(
      String call, String name, String region, String[] regions, String seedFile, boolean realAws,
      Long ms, String alias, String material, String code, String operation, Integer first,
      String method, String path, JsonElement body) {

    Calls calls() {
      Calls calls = operation == null ? Calls.in(region) : Calls.in(region).operation(operation);
      return first == null ? calls : calls.first(first);
    }
  }

  public static void main(String[] arguments) {
    FieldNamingPolicy names = FieldNamingPolicy.LOWER_CASE_WITH_UNDERSCORES;
    Gson gson = new GsonBuilder().setFieldNamingPolicy(names).create();
    Driver driver = new Driver();
    Scanner lines = new Scanner(System.in, UTF_8);
    while (lines.hasNextLine()) {
      Map<String, Object> response = new HashMap<>();
      try {
        response.put("value", driver.call(gson.fromJson(lines.nextLine(), Step.class)));
      } catch (MeridianException | IllegalArgumentException e) {
        response.put("error", e.getMessage());
      }
      System.out.println(gson.toJson(response));
    }
    ofNullable(driver.meridian).ifPresent(Cluster::close);
  }

  private Object call(Step step) {
    return switch (step.call) {
      case "start" -> start(step);
      case "getenv" -> meridian.applyEnvironment(new ProcessBuilder()).environment().get(step.name);
      case "now" -> meridian.now(step.region).getEpochSecond();
      case "create_imported_key" -> createImportedKey(step);
      case "cut" -> keep(meridian.cut(step.regions[0], step.regions[1]));
      case "crash" -> keep(meridian.crash(step.region));
      case "refuse" -> keep(meridian.refuse(step.calls(), step.code));
      case "lose_answers" -> keep(meridian.loseAnswers(step.calls()));
      case "stale" -> keep(meridian.stale(step.region, Duration.ofMillis(step.ms)));
      case "fault" -> keep(meridian.inject(step.body.toString()));
      case "request" -> JsonParser.parseString(
          meridian.request(step.method, step.path, Objects.toString(step.body, null)));
      default -> {
        callWithoutResult(step);
        yield null;
      }
    };
  }

  private void callWithoutResult(Step step) {
    switch (step.call) {
      case "stop" -> meridian.close();
      case "reset" -> meridian.reset();
      case "skip_time" -> meridian.skipTime(Duration.ofMillis(step.ms));
      case "advance_clock" -> meridian.advanceClock(
          Duration.ofMillis(step.ms), ofNullable(step.region).stream().toArray(String[]::new));
      case "wait_until_regions_agree" -> meridian.waitUntilRegionsAgree(Duration.ofMillis(step.ms));
      case "heal_fault" -> faults.get(step.name).heal();
      case "heal" -> meridian.heal();
      case "set_profile" -> meridian.setProfile(step.name);
      default -> throw new UnsupportedOperationException(step.call);
    }
  }

  private Object start(Step step) {
    Cluster.Builder builder = step.realAws ? Cluster.builder().realAws() : Cluster.builder();
    ofNullable(step.regions).ifPresent(builder::regions);
    ofNullable(step.seedFile).map(Path::of).ifPresent(builder::seedFile);
    meridian = builder.forTest();
    return Map.of(
        "endpoint", meridian.endpoint(),
        "regions", meridian.regions(),
        "grpc_target", meridian.grpcTarget());
  }

  private String createImportedKey(Step step) {
    ImportedKey key = meridian.importedKey();
    key.regions(step.regions[0], Arrays.copyOfRange(step.regions, 1, step.regions.length));
    ofNullable(step.alias).ifPresent(key::alias);
    ofNullable(step.material).map(text -> text.getBytes(UTF_8)).ifPresent(key::material);
    ofNullable(step.ms).map(Duration::ofMillis).ifPresent(key::timeout);
    return key.create();
  }

  private String keep(Fault fault) {
    faults.put(fault.id(), fault);
    return fault.id();
  }
}
