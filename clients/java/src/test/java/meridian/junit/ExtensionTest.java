package meridian.junit;

import static meridian.junit.Helpers.EU;
import static meridian.junit.Helpers.US;
import static meridian.junit.Helpers.countKeys;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;
import static org.junit.jupiter.api.Assertions.assertSame;
import static org.junit.jupiter.api.Assertions.assertThrows;

import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.parallel.Execution;
import org.junit.jupiter.api.parallel.ExecutionMode;
import software.amazon.awssdk.services.kms.KmsClient;

@Meridian(seedFile = Helpers.SEED)
class ExtensionTest {
  private static final List<Cluster> OF_TESTS = new CopyOnWriteArrayList<>();
  private static Cluster ofClass;

  private final Cluster ofConstructor;

  ExtensionTest(Cluster meridian) {
    ofConstructor = meridian;
    OF_TESTS.add(meridian);
  }

  @BeforeAll
  static void classHasItsOwnCluster(Cluster meridian) {
    ofClass = meridian;
    meridian.kms(EU).createKey();
  }

  @AfterAll
  static void onlyTheClusterOfTheClassIsStillOpen(Cluster meridian) {
    assertSame(ofClass, meridian);
    assertEquals(1, countKeys(meridian.kms(EU)));
    OF_TESTS.forEach(closed -> assertThrows(IllegalStateException.class, closed::heal));
  }

  @BeforeEach
  @AfterEach
  void lifecycleMethodsShareTheClusterOfTheTest(Cluster meridian) {
    assertSame(ofConstructor, meridian);
    assertNotEquals(ofClass.endpoint(), meridian.endpoint());
    meridian.kms(US).describeKey(r -> r.keyId("alias/seeded"));
  }

  @RepeatedTest(4)
  @Execution(ExecutionMode.CONCURRENT)
  void parallelTestsCreateTheSameAlias(Cluster meridian) {
    KmsClient kms = meridian.kms(US);
    String key = kms.createKey().keyMetadata().keyId();
    kms.createAlias(r -> r.aliasName("alias/orders").targetKeyId(key));
    // It must not reach the next test.
    meridian.refuse(Calls.in(US).operation("CreateKey"), "AccessDeniedException");
  }

  @Nested
  @Meridian(regions = {US, EU})
  class Inner {
    @Test
    @Meridian(regions = {EU, US})
    void innermostOptionWinsAndOthersAreInherited(Cluster meridian) {
      assertEquals(List.of(EU, US), meridian.regions().subList(0, 2));
      assertEquals(1, countKeys(meridian.kms(US)));
    }
  }
}
