package meridian.hunt;

import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.util.HashSet;
import java.util.Locale;
import java.util.Set;

/** A part of a test's run. */
enum Phase {
  SETUP,
  BODY,
  TEARDOWN;

  /** The phase in which JUnit calls a method, or null if it is no test or lifecycle method. */
  static Phase of(AnnotatedElement method) {
    return of(method, new HashSet<>());
  }

  private static Phase of(AnnotatedElement element, Set<Class<?>> seen) {
    for (Annotation annotation : element.getDeclaredAnnotations()) {
      Class<?> type = annotation.annotationType();
      Phase phase = ofAnnotation(type.getName());
      if (phase == null && seen.add(type)) {
        phase = of(type, seen);
      }
      if (phase != null) {
        return phase;
      }
    }
    return null;
  }

  private static Phase ofAnnotation(String name) {
    switch (name) {
      case "org.junit.Before":
      case "org.junit.BeforeClass":
      case "org.junit.jupiter.api.BeforeAll":
      case "org.junit.jupiter.api.BeforeEach":
        return SETUP;
      case "org.junit.Test":
      case "org.junit.platform.commons.annotation.Testable":
        return BODY;
      case "org.junit.After":
      case "org.junit.AfterClass":
      case "org.junit.jupiter.api.AfterAll":
      case "org.junit.jupiter.api.AfterEach":
        return TEARDOWN;
      default:
        return null;
    }
  }

  @Override
  public String toString() {
    return name().toLowerCase(Locale.ROOT);
  }
}
