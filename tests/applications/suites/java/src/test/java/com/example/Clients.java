package com.example;

import java.net.URI;
import java.util.Objects;
import software.amazon.awssdk.awscore.client.builder.AwsClientBuilder;
import software.amazon.awssdk.regions.Region;

/** Builds clients that cannot call AWS, even if the tests run without Meridian. */
final class Clients {
  private Clients() {}

  static <B extends AwsClientBuilder<B, C>, C> C build(B builder) {
    String endpoint = System.getenv("AWS_ENDPOINT_URL_KMS");
    Objects.requireNonNull(endpoint, "AWS_ENDPOINT_URL_KMS is not set: use `meridian test`");
    return builder.region(Region.US_EAST_1).endpointOverride(URI.create(endpoint)).build();
  }
}
