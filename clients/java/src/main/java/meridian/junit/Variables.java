package meridian.junit;

import com.google.gson.annotations.SerializedName;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import software.amazon.awssdk.auth.credentials.AwsCredentials;

/** Changes to an environment, as {@code meridian env} prints them. */
record Variables(
    Map<String, String> set, List<String> unset, @SerializedName("real_aws") Variables realAws) {

  static Variables of(AwsCredentials credentials) {
    return new Variables(
        Map.of(
            "AWS_ACCESS_KEY_ID", credentials.accessKeyId(),
            "AWS_SECRET_ACCESS_KEY", credentials.secretAccessKey()),
        List.of("AWS_SESSION_TOKEN"),
        null);
  }

  /** Runs {@code meridian env}, and passes the removal of its files to {@code onClose}. */
  static Variables compute(String endpoint, String region, Consumer<Runnable> onClose) {
    Path directory;
    try {
      directory = Files.createTempDirectory("meridian-");
    } catch (IOException e) {
      throw new MeridianException("creating a temporary directory", e);
    }
    onClose.accept(() -> delete(directory));
    ProcessBuilder command =
        Program.command(
            "env", "--endpoint=" + endpoint, "--region=" + region, "--directory=" + directory);
    return Transport.GSON.fromJson(Program.runJson(command, new byte[0]), Variables.class);
  }

  Variables with(AwsCredentials credentials) {
    Map<String, String> both = new HashMap<>(set);
    Variables own = of(credentials);
    both.putAll(own.set());
    own.unset().forEach(both::remove);
    List<String> removed = Stream.concat(unset.stream(), own.unset().stream()).toList();
    return new Variables(both, removed, realAws);
  }

  Variables onlyKms() {
    if (realAws == null) {
      throw new MeridianException("the real-AWS option needs a newer `meridian` program");
    }
    return realAws;
  }

  void applyTo(ProcessBuilder command) {
    unset.forEach(command.environment()::remove);
    command.environment().putAll(set);
  }

  private static void delete(Path directory) {
    try (Stream<Path> files = Files.list(directory)) {
      for (Path file : files.toList()) {
        Files.delete(file);
      }
      Files.delete(directory);
    } catch (IOException e) {
      throw new MeridianException("removing " + directory, e);
    }
  }
}
