package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assumptions.assumeTrue;
import static org.junit.jupiter.api.DynamicTest.dynamicTest;

import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Disabled;
import org.junit.jupiter.api.DynamicTest;
import org.junit.jupiter.api.Nested;
import org.junit.jupiter.api.RepeatedTest;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestFactory;
import org.junit.jupiter.api.TestInfo;
import org.junit.jupiter.api.Timeout;
import software.amazon.awssdk.services.kms.KmsAsyncClient;
import software.amazon.awssdk.services.kms.KmsClient;
import software.amazon.awssdk.services.kms.model.KmsException;

/** The ways in which a test can end. It runs only by name: {@code mvn test -Dtest='Outcomes*'}. */
class Outcomes {
  private static final KmsClient KMS = Clients.build(KmsClient.builder());

  @Test
  void wrapsAwsError() {
    try {
      KMS.describeKey(it -> it.keyId("alias/missing"));
    } catch (KmsException error) {
      throw new IllegalStateException("no \"key\"\n" + "é".repeat(20_000), error);
    }
  }

  @Test
  void callsAsynchronously() {
    try (KmsAsyncClient kms = Clients.build(KmsAsyncClient.builder())) {
      assertNotNull(kms.listKeys().join().keys());
    }
  }

  @Test
  @Timeout(value = 50, unit = TimeUnit.MILLISECONDS)
  void hangs() throws InterruptedException {
    new CountDownLatch(1).await();
  }

  @Test
  void throwsOwnTimeout() throws TimeoutException {
    throw new TimeoutException();
  }

  @TestFactory
  Stream<DynamicTest> failsOnce() {
    return Stream.of(1, 2).map(n -> dynamicTest("is " + n, () -> assertEquals(2, n)));
  }

  @Test
  @Disabled
  void overloaded() {}

  @RepeatedTest(2)
  void overloaded(TestInfo info) {
    assumeTrue(false);
  }

  @Nested
  class BrokenBeforeEach {
    @BeforeEach
    void findKey() {
      KMS.describeKey(it -> it.keyId("alias/missing"));
    }

    @Test
    void neverRuns() {}
  }

  @Nested
  class BrokenBeforeAll {
    @BeforeAll
    static void findKey() {
      KMS.describeKey(it -> it.keyId("alias/missing"));
    }

    @Test
    void neverRuns() {}
  }
}
