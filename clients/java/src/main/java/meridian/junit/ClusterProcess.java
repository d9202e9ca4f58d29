package meridian.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.JsonObject;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * An ephemeral {@code meridian up}. It exits when its standard input closes, and therefore also
 * when this JVM dies.
 */
record ClusterProcess(Process process, String endpoint, List<String> regions) {
  private static final int STOP_TIMEOUT_SECONDS = 10;

  /** Starts one. Without regions it has the default ones; the seed file may be null. */
  static ClusterProcess start(List<String> regions, Path seedFile) {
    ProcessBuilder command =
        Program.command("up", "--ephemeral", "--attached", "--listen=127.0.0.1:0", "--output=json");
    if (!regions.isEmpty()) {
      command.command().add("--regions=" + String.join(",", regions));
    }
    if (seedFile != null) {
      command.command().add("--seed-file=" + seedFile);
    }
    Program program = new Program(command, System.err);
    Process process = program.process();
    Optional<JsonObject> ready;
    try {
      ready = Optional.ofNullable(process.inputReader(UTF_8).readLine()).flatMap(Transport::parse);
    } catch (IOException e) {
      ready = Optional.empty();
    }
    if (ready.isEmpty()) {
      stop(process);
      throw program.failure();
    }
    List<String> started = Transport.members(ready.get().getAsJsonArray("regions"), "name");
    return new ClusterProcess(
        process, ready.get().get("endpoint").getAsString(), regions.isEmpty() ? started : regions);
  }

  /**
   * Returns false if it has exited, or its seed enforces credentials that we do not have. A new
   * process is clean, too.
   */
  boolean resetOrStop(Transport transport) {
    if (!process.isAlive()) {
      return false;
    }
    try {
      transport.send("POST", endpoint + "/reset", null);
      return true;
    } catch (MeridianException e) {
      stop();
      return false;
    }
  }

  void stop() {
    stop(process);
  }

  private static void stop(Process process) {
    try {
      process.getOutputStream().close();
      if (!process.waitFor(STOP_TIMEOUT_SECONDS, TimeUnit.SECONDS)) {
        process.destroyForcibly();
      }
    } catch (IOException | InterruptedException e) {
      process.destroyForcibly();
      throw new MeridianException("stopping the cluster", e);
    }
  }
}
