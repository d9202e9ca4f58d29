package meridian.hunt;

import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.util.concurrent.atomic.AtomicBoolean;

/** The file of events that the harness reads. ../../README.md describes the protocol. */
final class Events {
  private static final String FILE = variable("MERIDIAN_TEST_EVENTS");
  private static final AtomicBoolean HAS_WARNED = new AtomicBoolean();

  /** The test that started this process, or null. */
  static final String PARENT_TEST = variable("MERIDIAN_TEST_ID");

  static final boolean REPORTS_CALLS = FILE != null;
  static final boolean REPORTS_TESTS = FILE != null && PARENT_TEST == null;

  private Events() {}

  /** The value of an environment variable, or null if it is empty. */
  static String variable(String name) {
    String value = System.getenv(name);
    return value == null || value.isEmpty() ? null : value;
  }

  static Json event(String kind, String test) {
    return new Json().with("event", kind).with("test", test);
  }

  static void write(Json event) {
    // Not a channel, which fails in a thread that a timeout has interrupted.
    try (OutputStream file = new FileOutputStream(FILE, true)) {
      file.write((event + "\n").getBytes(StandardCharsets.UTF_8));
    } catch (IOException error) {
      warn("cannot write to MERIDIAN_TEST_EVENTS", error);
    }
  }

  /** Reports that the plugin does not fit this version of JUnit or the SDK. */
  static void reportMissing(String capability, String problem, Throwable cause) {
    warn(problem, cause);
    String reason = "the plugin for Java " + problem + ": " + cause.getClass().getName();
    if (REPORTS_CALLS) {
      write(new Json().with("event", "check").with("missing", new Json().with(capability, reason)));
    }
  }

  /** Prints the plugin's first error, which must not fail the user's test. */
  static void warn(String problem, Throwable cause) {
    if (!HAS_WARNED.getAndSet(true)) {
      System.err.println("meridian: " + problem + ": " + cause);
    }
  }
}
