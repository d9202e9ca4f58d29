package meridian.hunt;

import java.util.Arrays;
import java.util.Optional;
import org.junit.platform.engine.TestSource;
import org.junit.platform.engine.support.descriptor.ClassSource;
import org.junit.platform.engine.support.descriptor.MethodSource;

/** Names the nodes of JUnit's test tree. */
final class TestIds {
  private TestIds() {}

  /** The ID of a test class, or null for any other source. */
  static String ofClass(Optional<TestSource> source) {
    TestSource found = source.orElse(null);
    return found instanceof ClassSource ? ((ClassSource) found).getClassName() : null;
  }

  /** The ID of a test method, or null for any other source. */
  static String ofMethod(Optional<TestSource> source) {
    if (!(source.orElse(null) instanceof MethodSource)) {
      return null;
    }
    MethodSource method = (MethodSource) source.get();
    String id = method.getClassName() + "::" + method.getMethodName();
    return oneLine(isOverloaded(method) ? id + "(" + method.getMethodParameterTypes() + ")" : id);
  }

  /** The ID of a test that is no method, such as a Cucumber scenario. */
  static String ofOther(String uniqueId) {
    return oneLine(uniqueId);
  }

  /** Asks the class, since the test tree depends on the selection. */
  private static boolean isOverloaded(MethodSource source) {
    long signatures =
        Classes.allMethods(Classes.find(source.getClassName()))
            .filter(method -> method.getName().equals(source.getMethodName()))
            .filter(method -> Phase.of(method) == Phase.BODY)
            .map(method -> Arrays.asList(method.getParameterTypes()))
            .distinct()
            .count();
    return signatures > 1;
  }

  private static String oneLine(String id) {
    return id.replace('\n', ' ').replace('\r', ' ');
  }
}
