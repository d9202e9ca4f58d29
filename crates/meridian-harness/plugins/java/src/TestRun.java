package meridian.hunt;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.engine.TestExecutionResult.Status;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/** Tracks which tests and classes of a test plan are running. Tests may run in parallel. */
final class TestRun {
  /** The outermost run, if there is one. */
  static final AtomicReference<TestRun> CURRENT = new AtomicReference<>();

  private final TestPlan plan;
  private final Map<String, TestReport> reports = new HashMap<>();

  /** The tests and classes that have started and not finished, oldest first. */
  private final Map<TestIdentifier, Started> started = new LinkedHashMap<>();

  private static final class Started {
    final Thread thread = Thread.currentThread();
    final TestReport report;

    /** A class is paused while one of its tests or nested classes runs. */
    int runningChildren;

    int remainingChildren;

    Started(TestReport report) {
      this.report = report;
    }
  }

  TestRun(TestPlan plan) {
    this.plan = plan;
  }

  synchronized void start(TestIdentifier node) {
    Started parent = parentOf(node);
    TestReport report = isInTest(parent) ? null : reportOf(node);
    if (report == null) {
      return;
    }
    if (parent != null && parent.runningChildren++ == 0) {
      parent.report.pass();
      parent.report.end();
    }
    Started entry = new Started(report);
    entry.remainingChildren = countChildren(node);
    started.put(node, entry);
    report.start(report.isClass ? Phase.SETUP : Phase.BODY);
  }

  synchronized void skip(TestIdentifier node) {
    start(node);
    // JUnit does not report the tests of a disabled class.
    plan.getChildren(node).forEach(this::skip);
    end(node);
  }

  synchronized void finish(TestIdentifier node, TestExecutionResult result) {
    Started owner = started.containsKey(node) ? started.get(node) : parentOf(node);
    if (owner == null) {
      return;
    }
    if (result.getStatus() == Status.FAILED) {
      owner.report.fail(result.getThrowable().orElseGet(() -> new AssertionError("failed")));
    } else if (result.getStatus() == Status.SUCCESSFUL && plan.getChildren(node).isEmpty()) {
      // Only leaves count: a parameterized test succeeds even if all its invocations are skipped.
      owner.report.pass();
    }
    end(node);
  }

  /**
   * Returns the ID of the test that the current thread works for, or null if that is unknown.
   * Reports its phase too, since JUnit does not tell a listener about lifecycle methods.
   */
  synchronized String enterCall(List<Frame> stack) {
    TestReport report = currentReport();
    if (report == null) {
      return null;
    }
    Optional<Frame> method = Frame.calledByJunit(stack).filter(frame -> frame.phase != Phase.BODY);
    if (method.isPresent()) {
      report.enter(method.get().phase, method.get().method);
    } else if (!report.isClass) {
      report.enter(Phase.BODY, null);
    }
    return report.id;
  }

  private void end(TestIdentifier node) {
    Started entry = started.remove(node);
    if (entry == null) {
      return;
    }
    entry.report.end();
    Started parent = parentOf(node);
    if (parent != null) {
      parent.remainingChildren--;
      if (--parent.runningChildren == 0) {
        // Between two tests, JUnit runs the constructor for the second one.
        parent.report.start(parent.remainingChildren > 0 ? Phase.SETUP : Phase.TEARDOWN);
      }
    }
  }

  private TestReport currentReport() {
    List<TestReport> running = new ArrayList<>();
    TestReport ofThread = null;
    for (Started entry : started.values()) {
      if (entry.runningChildren == 0) {
        running.add(entry.report);
        ofThread = entry.thread == Thread.currentThread() ? entry.report : ofThread;
      }
    }
    return running.size() == 1 ? running.get(0) : ofThread;
  }

  /** The innermost test or class around a node, or null. */
  private Started parentOf(TestIdentifier node) {
    return plan.getParent(node)
        .map(parent -> started.containsKey(parent) ? started.get(parent) : parentOf(parent))
        .orElse(null);
  }

  /** The invocations of a parameterized, repeated or dynamic test belong to that test. */
  private static boolean isInTest(Started parent) {
    return parent != null && !parent.report.isClass;
  }

  /** Null for a node that only groups others, such as an engine. */
  private TestReport reportOf(TestIdentifier node) {
    String id = TestIds.ofMethod(node.getSource());
    boolean isClass = id == null && !node.isTest();
    if (id == null) {
      id = isClass ? TestIds.ofClass(node.getSource()) : TestIds.ofOther(node.getUniqueId());
    }
    return id == null ? null : reports.computeIfAbsent(id, key -> new TestReport(key, isClass));
  }

  private int countChildren(TestIdentifier node) {
    return plan.getChildren(node).stream()
        .mapToInt(child -> reportOf(child) == null ? countChildren(child) : 1)
        .sum();
  }
}
