package meridian.hunt;

import java.util.Objects;

/**
 * Writes the events of one test ID. An ID can run several times: a class between its tests, and a
 * method once for each parameter of its class. Each end has the worst outcome so far.
 */
final class TestReport {
  final String id;

  /** Whether this is the time that a class spends outside its tests. */
  final boolean isClass;

  private int running;
  private Phase phase;
  private String fixture;
  private boolean hasPassed;
  private Failure failure;

  TestReport(String id, boolean isClass) {
    this.id = id;
    this.isClass = isClass;
  }

  void start(Phase firstPhase) {
    if (running++ == 0) {
      phase = null;
      enter(firstPhase, null);
    }
  }

  /** Reports the phase and the lifecycle method, if they have changed. */
  void enter(Phase newPhase, String newFixture) {
    if (newPhase != phase || !Objects.equals(newFixture, fixture)) {
      phase = newPhase;
      fixture = newFixture;
      Json event = Events.event("enter", id).with("phase", phase.toString());
      Events.write(event.with("fixture", fixture).with("shared", isClass));
    }
  }

  void pass() {
    hasPassed = true;
  }

  void fail(Throwable error) {
    if (failure == null) {
      failure = new Failure(error, isClass ? phase : Phase.BODY);
    }
  }

  void end() {
    if (--running > 0) {
      return;
    }
    Json event = Events.event("end", id);
    if (failure != null) {
      Events.write(failure.addTo(event.with("outcome", "failed")));
    } else {
      Events.write(event.with("outcome", hasPassed ? "passed" : "skipped"));
    }
  }
}
