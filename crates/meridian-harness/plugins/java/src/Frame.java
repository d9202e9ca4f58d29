package meridian.hunt;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** A stack frame in the project's own code. */
final class Frame {
  private static final Pattern LAMBDA = Pattern.compile("lambda\\$(.+)\\$\\d+");
  private static final Map<StackTraceElement, Optional<Frame>> CACHE = new ConcurrentHashMap<>();

  /** The name of the method, or of the one that contains the lambda. */
  final String method;

  /** Null unless this is a test or lifecycle method. */
  final Phase phase;

  private final String className;
  private final String file;
  private final int line;

  private Frame(Class<?> type, String file, StackTraceElement element) {
    Matcher lambda = LAMBDA.matcher(element.getMethodName());
    this.method = lambda.matches() ? lambda.group(1) : element.getMethodName();
    this.phase = phaseOf(type, method);
    this.className = type.getName().substring(type.getName().lastIndexOf('.') + 1);
    this.file = file;
    this.line = element.getLineNumber();
  }

  /** The project's frames in a stack trace, innermost first. */
  static List<Frame> inProject(Throwable trace) {
    List<Frame> frames = new ArrayList<>();
    for (StackTraceElement element : trace.getStackTrace()) {
      // Not computeIfAbsent, which would hold a lock while classes load.
      if (!CACHE.containsKey(element)) {
        CACHE.put(element, resolve(element));
      }
      CACHE.get(element).ifPresent(frames::add);
    }
    return frames;
  }

  /** The test or lifecycle method that JUnit called. It may have called another one itself. */
  static Optional<Frame> calledByJunit(List<Frame> frames) {
    return frames.stream().filter(frame -> frame.phase != null).reduce((inner, outer) -> outer);
  }

  Json toJson() {
    return new Json()
        .with("file", file)
        .with("line", line)
        .with("function", className + "." + method)
        .with("in_test", phase != null);
  }

  private static Optional<Frame> resolve(StackTraceElement element) {
    // Proxies and other generated classes have no lines.
    if (element.getFileName() == null || element.getLineNumber() < 1) {
      return Optional.empty();
    }
    return Optional.ofNullable(Classes.find(element.getClassName()))
        .flatMap(
            type ->
                SourceFiles.find(type, element.getFileName())
                    .map(file -> new Frame(type, file, element)));
  }

  private static Phase phaseOf(Class<?> type, String name) {
    return Classes.declaredMethods(type)
        .filter(method -> method.getName().equals(name))
        .map(Phase::of)
        .filter(Objects::nonNull)
        .findFirst()
        .orElse(null);
  }
}
