package meridian.hunt;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.Optional;
import java.util.StringJoiner;
import java.util.concurrent.TimeoutException;

/** Describes the error of a failed test. */
final class Failure {
  private static final int MAX_MESSAGE = 500;
  private static final int MAX_DETAILS = 8000;
  private static final int MAX_ERRORS = 20;
  private static final String SEPARATOR = "\nCaused by: ";
  private static final String ELLIPSIS = " ... ";
  private static final String SDK_ERRORS = "software.amazon.awssdk.core.exception.";

  /** The error and its causes, outermost first. */
  private final List<Throwable> errors = new ArrayList<>();

  private final Phase phase;

  /** The default phase applies if no stack trace shows a test or lifecycle method. */
  Failure(Throwable error, Phase defaultPhase) {
    for (Throwable it = error; it != null && errors.size() < MAX_ERRORS; it = it.getCause()) {
      errors.add(it);
    }
    phase =
        errors.stream()
            .map(it -> Frame.calledByJunit(Frame.inProject(it)))
            .filter(Optional::isPresent)
            .map(frame -> frame.get().phase)
            .findFirst()
            .orElse(defaultPhase);
  }

  Json addTo(Json event) {
    return event
        .with("phase", phase.toString())
        .with("message", message())
        .with("details", details())
        .with("timed_out", isTimeout(errors.get(0)))
        .with("category", category());
  }

  private String category() {
    Throwable error = errors.get(0);
    if (error instanceof AssertionError) {
      return "assertion";
    }
    if (error.getCause() == null && isProgrammingError(error)) {
      List<Frame> frames = Frame.inProject(error);
      return !frames.isEmpty() && frames.get(0).phase != null ? "assertion" : "crash";
    }
    for (Throwable it : errors) {
      String name = it.getClass().getName();
      if (name.equals(SDK_ERRORS + "ApiCallAttemptTimeoutException")
          || name.equals(SDK_ERRORS + "SdkClientException") && isFromNetwork(it.getCause())) {
        return "connection";
      }
      if (name.equals(SDK_ERRORS + "ApiCallTimeoutException")
          || it instanceof TimeoutException
          || isTimeout(it)) {
        return "deadline";
      }
    }
    return "error";
  }

  private static boolean isProgrammingError(Throwable error) {
    return error instanceof NullPointerException
        || error instanceof ClassCastException
        || error instanceof IndexOutOfBoundsException
        || error instanceof NoSuchElementException
        || error instanceof ArithmeticException
        || error instanceof StackOverflowError;
  }

  private static boolean isFromNetwork(Throwable cause) {
    return cause instanceof IOException
        || cause instanceof UncheckedIOException
        || cause != null && cause.getClass().getName().startsWith("io.netty.");
  }

  private String message() {
    Throwable error = errors.get(0);
    String name = error.getClass().getName();
    String text = error.getMessage() == null ? "" : ": " + error.getMessage();
    String message = name.substring(name.lastIndexOf('.') + 1) + text;
    return shortened(message.trim().replaceAll("\\s+", " "), MAX_MESSAGE);
  }

  /** Each error has an equal share, so that a long assertion message does not hide its cause. */
  private String details() {
    StringJoiner details = new StringJoiner(SEPARATOR);
    int share = MAX_DETAILS / errors.size() - SEPARATOR.length();
    for (Throwable error : errors) {
      Object code = awsErrorCode(error);
      details.add(shortened(error + (code == null ? "" : " (Error Code: " + code + ")"), share));
    }
    return details.toString();
  }

  /** Cuts out the middle, since AWS's messages end with the request ID. */
  private static String shortened(String text, int limit) {
    if (text.length() <= limit) {
      return text;
    }
    int half = (limit - ELLIPSIS.length()) / 2;
    return text.substring(0, half) + ELLIPSIS + text.substring(text.length() - half);
  }

  private static Object awsErrorCode(Throwable error) {
    try {
      Object details = error.getClass().getMethod("awsErrorDetails").invoke(error);
      return details == null ? null : details.getClass().getMethod("errorCode").invoke(details);
    } catch (ReflectiveOperationException | LinkageError notFromAws) {
      return null;
    }
  }

  private static boolean isTimeout(Throwable error) {
    if (error.getClass().getName().equals("org.junit.runners.model.TestTimedOutException")) {
      return true;
    }
    // Only the message tells Jupiter's exception from one of Future.get: JUnit prunes its frames.
    return error instanceof TimeoutException
        && String.valueOf(error.getMessage()).matches(".+\\) timed out after \\d+ [a-z]+");
  }
}
