package com.example;

import software.amazon.awssdk.core.SdkBytes;
import software.amazon.awssdk.services.kms.KmsClient;

/** Encrypts orders with one KMS key. */
final class Orders {
  private final KmsClient kms;
  private final String keyId;

  Orders(KmsClient kms, String keyId) {
    this.kms = kms;
    this.keyId = keyId;
  }

  SdkBytes encrypt(String order) {
    SdkBytes plaintext = SdkBytes.fromUtf8String(order);
    return kms.encrypt(it -> it.keyId(keyId).plaintext(plaintext)).ciphertextBlob();
  }

  String decrypt(SdkBytes ciphertext) {
    return kms.decrypt(it -> it.ciphertextBlob(ciphertext)).plaintext().asUtf8String();
  }

  /** The mistake: a new alias may not be visible yet. */
  SdkBytes addCustomer(String customer, String firstOrder) {
    String alias = "alias/customers/" + customer;
    SdkBytes plaintext = SdkBytes.fromUtf8String(firstOrder);
    kms.createAlias(it -> it.aliasName(alias).targetKeyId(keyId));
    return kms.encrypt(it -> it.keyId(alias).plaintext(plaintext)).ciphertextBlob();
  }
}
