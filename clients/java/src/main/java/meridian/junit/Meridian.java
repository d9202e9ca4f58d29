package meridian.junit;

import java.lang.annotation.Documented;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Gives each test a clean cluster, as a parameter of type {@link Cluster}.
 *
 * <p>A test shares its cluster with its constructor and its {@code @BeforeEach} and {@code
 * @AfterEach} methods. {@code @BeforeAll} and {@code @AfterAll} methods get another one, which
 * lasts for the class. An option on a method overrides the same option on its class.
 */
@Documented
@Inherited
@Retention(RetentionPolicy.RUNTIME)
@Target({ElementType.TYPE, ElementType.METHOD})
@ExtendWith(MeridianExtension.class)
public @interface Meridian {
  /** See {@link Cluster.Builder#regions}. */
  String[] regions() default {};

  /** See {@link Cluster.Builder#seedFile}. The path is relative to the working directory. */
  String seedFile() default "";

  /** See {@link Cluster.Builder#credentials}. */
  String accessKeyId() default "";

  /** The secret of {@link #accessKeyId}. */
  String secretAccessKey() default "";

  /** See {@link Cluster.Builder#realAws}. On a class, it applies to all of its tests. */
  boolean realAws() default false;
}
