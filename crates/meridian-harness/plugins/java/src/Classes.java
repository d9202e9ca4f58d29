package meridian.hunt;

import java.lang.reflect.Method;
import java.util.Arrays;
import java.util.stream.Stream;

/** Reflection that initializes no class, and tolerates missing ones. */
final class Classes {
  private Classes() {}

  /** The class of this name, or null. */
  static Class<?> find(String name) {
    ClassLoader[] loaders = {
      Thread.currentThread().getContextClassLoader(), Classes.class.getClassLoader()
    };
    for (ClassLoader loader : loaders) {
      try {
        return Class.forName(name, false, loader);
      } catch (ClassNotFoundException | LinkageError error) {
        continue;
      }
    }
    return null;
  }

  static Stream<Method> declaredMethods(Class<?> type) {
    try {
      return Arrays.stream(type.getDeclaredMethods()).filter(method -> !method.isSynthetic());
    } catch (LinkageError error) {
      // A signature names a class of an optional dependency.
      return Stream.empty();
    }
  }

  /** The methods of a class and all its supertypes. Null has none. */
  static Stream<Method> allMethods(Class<?> type) {
    if (type == null) {
      return Stream.empty();
    }
    Stream<Class<?>> supertypes =
        Stream.concat(Stream.of(type.getSuperclass()), Arrays.stream(type.getInterfaces()));
    return Stream.concat(declaredMethods(type), supertypes.flatMap(Classes::allMethods));
  }
}
