package meridian.junit;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;

/** The processes that no test uses. */
final class ProcessPool {
  private static final int MAX_IDLE = 16;

  /** The most recently used one first. */
  private final Deque<Entry> idle = new ArrayDeque<>();

  /** An idle process that was started in this way, or null. */
  synchronized ClusterProcess take(Key key) {
    for (Entry entry : idle) {
      if (entry.key().equals(key)) {
        idle.remove(entry);
        return entry.process();
      }
    }
    return null;
  }

  synchronized void put(Key key, ClusterProcess process) {
    idle.addFirst(new Entry(key, process));
    if (idle.size() > MAX_IDLE) {
      idle.removeLast().process().stop();
    }
  }

  /** What a process was started with: its regions, and the content of its seed file. */
  record Key(List<String> regions, ByteBuffer seed) {
    static Key of(List<String> regions, Path seedFile) {
      try {
        return new Key(
            regions, seedFile == null ? null : ByteBuffer.wrap(Files.readAllBytes(seedFile)));
      } catch (IOException e) {
        throw new MeridianException("reading the seed file", e);
      }
    }
  }

  private record Entry(Key key, ClusterProcess process) {}
}
