package meridian.junit;

import java.net.HttpURLConnection;

/** An active fault. It lasts until it is healed or closed, or until its cluster is closed. */
public final class Fault implements AutoCloseable {
  private final Cluster cluster;
  private final String id;

  Fault(Cluster cluster, String id) {
    this.cluster = cluster;
    this.id = id;
  }

  /** Its ID in {@code GET /chaos/faults}. */
  public String id() {
    return id;
  }

  /** Ends the fault. It does nothing if the fault has already ended. */
  public void heal() {
    if (cluster.isClosed()) {
      return;
    }
    try {
      cluster.send("DELETE", "/chaos/faults/" + Transport.escape(id), null);
    } catch (MeridianException e) {
      if (e.status() != HttpURLConnection.HTTP_NOT_FOUND) {
        throw e;
      }
    }
  }

  @Override
  public void close() {
    heal();
  }
}
