package meridian.junit;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import java.io.IOException;
import java.net.HttpURLConnection;
import java.net.URI;
import java.net.URLEncoder;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import software.amazon.awssdk.auth.credentials.AwsCredentials;
import software.amazon.awssdk.http.ContentStreamProvider;
import software.amazon.awssdk.http.SdkHttpMethod;
import software.amazon.awssdk.http.SdkHttpRequest;
import software.amazon.awssdk.http.auth.aws.signer.AwsV4HttpSigner;
import software.amazon.awssdk.http.auth.spi.signer.SignedRequest;

/**
 * Sends requests to the HTTP routes of a cluster, and of {@code meridian test}.
 *
 * @param credentials sign the requests; may be null
 */
record Transport(AwsCredentials credentials) {
  static final Gson GSON = new Gson();

  private static final Duration TIMEOUT = Duration.ofSeconds(30);
  private static final HttpClient CLIENT =
      HttpClient.newBuilder()
          .version(HttpClient.Version.HTTP_1_1)
          .proxy(HttpClient.Builder.NO_PROXY)
          .build();

  static String escape(String pathSegment) {
    return URLEncoder.encode(pathSegment, UTF_8).replace("+", "%20");
  }

  /** The JSON object in a text, if it is one. */
  static Optional<JsonObject> parse(String text) {
    try {
      return Optional.of(JsonParser.parseString(text))
          .filter(JsonElement::isJsonObject)
          .map(JsonElement::getAsJsonObject);
    } catch (JsonParseException e) {
      return Optional.empty();
    }
  }

  /** One string member of each object in an array. */
  static List<String> members(JsonArray objects, String name) {
    return objects.asList().stream()
        .map(object -> object.getAsJsonObject().get(name).getAsString())
        .toList();
  }

  /** Sends a JSON document, which may be null, and returns the response's. */
  JsonObject send(String method, String url, Object document) {
    return send(method, url, document, Duration.ZERO);
  }

  /** The same for a request that asks the server to wait. */
  JsonObject send(String method, String url, Object document, Duration wait) {
    String body = document == null ? "" : GSON.toJson(document);
    String text = exchange(method, url, body, wait);
    return parse(text)
        .orElseThrow(() -> new MeridianException(method + " " + url + ": not JSON: " + text));
  }

  /** Returns the body of the response, whose status has to be 200. */
  String exchange(String method, String url, String body, Duration wait) {
    URI uri = URI.create(url);
    HttpRequest.Builder request =
        HttpRequest.newBuilder(uri)
            .method(method, HttpRequest.BodyPublishers.ofString(body))
            .header("Content-Type", "application/json")
            .timeout(TIMEOUT.plus(wait));
    if (credentials != null) {
      signed(method, uri, body).forEachHeader((name, values) -> {
        // HttpClient sets this one itself.
        if (!name.equalsIgnoreCase("Host")) {
          request.header(name, String.join(",", values));
        }
      });
    }
    HttpResponse<String> response;
    try {
      response = CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofString());
    } catch (IOException | InterruptedException e) {
      throw new MeridianException(method + " " + url, e);
    }
    int status = response.statusCode();
    if (status != HttpURLConnection.HTTP_OK) {
      String reason =
          parse(response.body())
              .map(refusal -> refusal.get("error"))
              .map(JsonElement::getAsString)
              .orElse(method + " " + url + ": HTTP " + status + " " + response.body());
      throw new MeridianException(reason, status);
    }
    return response.body();
  }

  private SdkHttpRequest signed(String method, URI uri, String body) {
    SdkHttpRequest unsigned =
        SdkHttpRequest.builder().method(SdkHttpMethod.fromValue(method)).uri(uri).build();
    SignedRequest signed =
        AwsV4HttpSigner.create().sign(signing -> signing
            .identity(credentials)
            .request(unsigned)
            .payload(ContentStreamProvider.fromUtf8String(body))
            .putProperty(AwsV4HttpSigner.SERVICE_SIGNING_NAME, "kms")
            .putProperty(AwsV4HttpSigner.REGION_NAME, "us-east-1"));
    return signed.request();
  }
}
