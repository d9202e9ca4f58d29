package meridian.hunt;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Paths;
import java.util.HashSet;
import java.util.Set;
import java.util.regex.Pattern;
import org.junit.platform.engine.FilterResult;
import org.junit.platform.engine.TestDescriptor;
import org.junit.platform.launcher.PostDiscoveryFilter;

/** Runs only the tests and classes that MERIDIAN_TEST_SELECTION lists. */
public final class SelectionFilter implements PostDiscoveryFilter {
  private static final Pattern SUITE = Pattern.compile(".*/\\[suite:[^\\]]*\\]");

  /** Null selects everything. */
  private final Set<String> selection = readSelection();

  /** JUnit's service loader calls this. */
  public SelectionFilter() {}

  @Override
  public FilterResult apply(TestDescriptor node) {
    boolean isStartedByTest = TestRun.CURRENT.get() != null;
    if (selection == null || isStartedByTest || hasSelectedTest(node)) {
      return FilterResult.includedIf(true);
    }
    // JUnit removes only leaves, and a @Suite that has lost all its tests fails.
    if (SUITE.matcher(node.getUniqueId().toString()).matches()) {
      node.removeFromHierarchy();
      return FilterResult.includedIf(true);
    }
    return FilterResult.includedIf(false);
  }

  private boolean hasSelectedTest(TestDescriptor node) {
    if (node.getChildren().isEmpty()) {
      return selection.contains(TestIds.ofOther(node.getUniqueId().toString())) || isSelected(node);
    }
    return node.getChildren().stream().anyMatch(this::hasSelectedTest);
  }

  private boolean isSelected(TestDescriptor node) {
    return selection.contains(TestIds.ofMethod(node.getSource()))
        || selection.contains(TestIds.ofClass(node.getSource()))
        || node.getParent().map(this::isSelected).orElse(false);
  }

  private static Set<String> readSelection() {
    String file = Events.variable("MERIDIAN_TEST_SELECTION");
    if (file == null || !Events.REPORTS_TESTS) {
      return null;
    }
    try {
      return new HashSet<>(Files.readAllLines(Paths.get(file)));
    } catch (IOException error) {
      throw new UncheckedIOException("cannot read MERIDIAN_TEST_SELECTION: " + error, error);
    }
  }
}
