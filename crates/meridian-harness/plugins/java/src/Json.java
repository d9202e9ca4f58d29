package meridian.hunt;

import java.util.List;
import java.util.StringJoiner;

/** Builds a JSON object on one line. */
final class Json {
  private final StringJoiner members = new StringJoiner(",", "{", "}");

  /** Adds a string, number, boolean, object or list of objects. Null adds nothing. */
  Json with(String name, Object value) {
    if (value instanceof String) {
      members.add(quoted(name) + ":" + quoted((String) value));
    } else if (value instanceof List) {
      StringJoiner items = new StringJoiner(",", "[", "]");
      ((List<?>) value).forEach(item -> items.add(item.toString()));
      members.add(quoted(name) + ":" + items);
    } else if (value != null) {
      members.add(quoted(name) + ":" + value);
    }
    return this;
  }

  @Override
  public String toString() {
    return members.toString();
  }

  private static String quoted(String text) {
    StringBuilder quoted = new StringBuilder("\"");
    for (char c : text.toCharArray()) {
      if (c == '"' || c == '\\') {
        quoted.append('\\').append(c);
      } else if (c < ' ') {
        quoted.append(String.format("\\u%04x", (int) c));
      } else {
        quoted.append(c);
      }
    }
    return quoted.append('"').toString();
  }
}
