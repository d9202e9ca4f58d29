package com.example;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotEquals;

import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;
import software.amazon.awssdk.services.kms.KmsClient;

class OrdersTest {
  private static KmsClient kms;
  private static String keyId;
  private static Orders orders;

  @BeforeAll
  static void createKey() {
    kms = Clients.build(KmsClient.builder());
    keyId = kms.createKey().keyMetadata().keyId();
    orders = new Orders(kms, keyId);
  }

  @AfterAll
  static void deleteKey() {
    if (keyId != null) {
      kms.scheduleKeyDeletion(it -> it.keyId(keyId));
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"tea", "coffee"})
  void decryptsOrder(String order) {
    assertEquals(order, orders.decrypt(orders.encrypt(order)));
  }

  @Test
  void equalOrdersLookDifferent() {
    assertNotEquals(orders.encrypt("tea"), orders.encrypt("tea"));
  }

  @Test
  void addsCustomer() {
    String customer = UUID.randomUUID().toString();
    assertEquals("tea", orders.decrypt(orders.addCustomer(customer, "tea")));
  }
}
