package meridian.hunt;

import java.io.File;
import java.net.URISyntaxException;
import java.security.CodeSource;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Finds the source files of the project's classes, by the layouts of Maven and Gradle. */
final class SourceFiles {
  private static final String[] ROOTS = {
    "src/main/java", "src/test/java", "src/main/kotlin", "src/test/kotlin"
  };
  private static final Pattern GRADLE_OUTPUT =
      Pattern.compile("(.*)/build/(classes/[^/]+|libs)/[^/]+");
  private static final File PLUGIN = locationOf(SourceFiles.class);

  private SourceFiles() {}

  /**
   * The absolute path of a class's source, or its path below an unknown source root. Empty for the
   * class of a dependency.
   */
  static Optional<String> find(Class<?> type, String fileName) {
    File location = locationOf(type);
    if (location == null || location.equals(PLUGIN)) {
      return Optional.empty();
    }
    String name = type.getName();
    String path = name.substring(0, name.lastIndexOf('.') + 1).replace('.', '/') + fileName;
    File module = moduleOf(location);
    if (module != null) {
      for (String root : ROOTS) {
        File source = new File(module, root + "/" + path);
        if (source.isFile()) {
          return Optional.of(source.getAbsolutePath());
        }
      }
    }
    return location.isDirectory() ? Optional.of(path) : Optional.empty();
  }

  /** The directory of the module that was built into this directory or jar, or null. */
  private static File moduleOf(File location) {
    Matcher gradle = GRADLE_OUTPUT.matcher(location.getPath());
    if (gradle.matches()) {
      return new File(gradle.group(1));
    }
    // After the package phase, a module's classes come from its jar in target/.
    File target = location.getParentFile();
    boolean isBuilt =
        target != null && (location.isDirectory() || target.getName().equals("target"));
    return isBuilt ? target.getParentFile() : null;
  }

  /** The directory or jar that a class was loaded from, or null. */
  private static File locationOf(Class<?> type) {
    CodeSource source = type.getProtectionDomain().getCodeSource();
    if (source == null || source.getLocation() == null) {
      return null;
    }
    try {
      // Surefire's class path is relative to a jar of its own.
      return new File(source.getLocation().toURI().normalize());
    } catch (URISyntaxException | IllegalArgumentException notAFile) {
      return null;
    }
  }
}
