import java.io.IOException;
import meridian.junit.Cluster;
import meridian.junit.ImportedKey;

/** See fixture_drivers.py. */
final class CreateKey {
  private CreateKey() {}

  public static void main(String[] arguments) throws IOException {
    try (Cluster meridian = Cluster.builder().start()) {
      System.out.println("ready");
      System.in.readAllBytes();
      ImportedKey key = meridian.importedKey().regions("us-east-1", "eu-west-1", "ap-southeast-2");
      System.out.println(key.alias("orders").create());
    }
  }
}
