package meridian.junit;

import java.nio.file.Path;
import org.junit.jupiter.api.extension.AfterAllCallback;
import org.junit.jupiter.api.extension.AfterEachCallback;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/** Resolves parameters of type {@link Cluster}. {@link Meridian} registers it. */
public final class MeridianExtension
    implements ParameterResolver, AfterEachCallback, AfterAllCallback {

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    return parameter.getParameter().getType() == Cluster.class;
  }

  @Override
  public Cluster resolveParameter(ParameterContext parameter, ExtensionContext context) {
    return store(context)
        .getOrComputeIfAbsent(Cluster.class, key -> options(context).forTest(), Cluster.class);
  }

  @Override
  public ExtensionContextScope getTestInstantiationExtensionContextScope(ExtensionContext root) {
    return ExtensionContextScope.TEST_METHOD;
  }

  @Override
  public void afterEach(ExtensionContext context) {
    close(context);
  }

  @Override
  public void afterAll(ExtensionContext context) {
    close(context);
  }

  private static void close(ExtensionContext context) {
    Cluster cluster = store(context).remove(Cluster.class, Cluster.class);
    if (cluster != null) {
      cluster.close();
    }
  }

  /** A namespace for each context, because a store also returns the values of its parents. */
  private static ExtensionContext.Store store(ExtensionContext context) {
    return context.getStore(
        ExtensionContext.Namespace.create(MeridianExtension.class, context.getUniqueId()));
  }

  private static Cluster.Builder options(ExtensionContext context) {
    Cluster.Builder builder =
        context.getParent().map(MeridianExtension::options).orElseGet(Cluster::builder);
    AnnotationSupport.findAnnotation(context.getElement(), Meridian.class)
        .ifPresent(annotation -> apply(annotation, builder));
    return builder;
  }

  private static void apply(Meridian annotation, Cluster.Builder builder) {
    if (annotation.regions().length > 0) {
      builder.regions(annotation.regions());
    }
    if (!annotation.seedFile().isEmpty()) {
      builder.seedFile(Path.of(annotation.seedFile()));
    }
    if (annotation.realAws()) {
      builder.realAws();
    }
    if (!annotation.accessKeyId().isEmpty() || !annotation.secretAccessKey().isEmpty()) {
      builder.credentials(annotation.accessKeyId(), annotation.secretAccessKey());
    }
  }
}
