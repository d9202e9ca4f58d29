package meridian.hunt;

import java.util.function.Consumer;
import org.junit.platform.engine.TestExecutionResult;
import org.junit.platform.launcher.TestExecutionListener;
import org.junit.platform.launcher.TestIdentifier;
import org.junit.platform.launcher.TestPlan;

/** Reports the start and end of tests on the JUnit Platform. */
public final class Listener implements TestExecutionListener {
  /** Null between test plans, and in a launcher that a test has started itself. */
  private volatile TestRun run;

  /** JUnit's service loader calls this. */
  public Listener() {}

  @Override
  public void testPlanExecutionStarted(TestPlan plan) {
    if (Events.REPORTS_TESTS) {
      TestRun candidate = new TestRun(plan);
      run = TestRun.CURRENT.compareAndSet(null, candidate) ? candidate : null;
    }
  }

  @Override
  public void testPlanExecutionFinished(TestPlan plan) {
    TestRun.CURRENT.compareAndSet(run, null);
    run = null;
  }

  @Override
  public void executionStarted(TestIdentifier node) {
    report(current -> current.start(node));
  }

  @Override
  public void executionSkipped(TestIdentifier node, String reason) {
    report(current -> current.skip(node));
  }

  @Override
  public void executionFinished(TestIdentifier node, TestExecutionResult result) {
    report(current -> current.finish(node, result));
  }

  private void report(Consumer<TestRun> change) {
    try {
      if (run != null) {
        change.accept(run);
      }
    } catch (RuntimeException | LinkageError error) {
      Events.reportMissing("tests", "cannot report a test", error);
    }
  }
}
