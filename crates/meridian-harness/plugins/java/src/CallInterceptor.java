package meridian.hunt;

import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import software.amazon.awssdk.core.interceptor.Context;
import software.amazon.awssdk.core.interceptor.ExecutionAttribute;
import software.amazon.awssdk.core.interceptor.ExecutionAttributes;
import software.amazon.awssdk.core.interceptor.ExecutionInterceptor;

/** Reports which line makes each call of the AWS SDK for Java 2. */
public final class CallInterceptor implements ExecutionInterceptor {
  private static final int MAX_FRAMES = 32;
  private static final Pattern REQUEST_CLASS =
      Pattern.compile("software\\.amazon\\.awssdk\\.services\\.(kms|sts|iam)\\..*");

  /** The SDK refuses a name twice, and more than one class loader may load this class. */
  private static final ExecutionAttribute<Json> UNWRITTEN_EVENT =
      new ExecutionAttribute<>("MeridianCall" + System.identityHashCode(CallInterceptor.class));

  /** The SDK calls this for each client. */
  public CallInterceptor() {}

  /** Runs in the caller's thread, also with an asynchronous client. */
  @Override
  public void beforeExecution(Context.BeforeExecution context, ExecutionAttributes attributes) {
    try {
      String request = context.request().getClass().getName();
      if (Events.REPORTS_CALLS && REQUEST_CLASS.matcher(request).matches()) {
        attributes.putAttribute(UNWRITTEN_EVENT, callEvent());
      }
    } catch (RuntimeException | LinkageError error) {
      Events.reportMissing("calls", "cannot report a call", error);
    }
  }

  /** Runs before each attempt, and is the first hook that sees the invocation ID. */
  @Override
  public void beforeTransmission(
      Context.BeforeTransmission context, ExecutionAttributes attributes) {
    try {
      Json event = attributes.getAttribute(UNWRITTEN_EVENT);
      if (event != null) {
        attributes.putAttribute(UNWRITTEN_EVENT, null);
        context
            .httpRequest()
            .firstMatchingHeader("amz-sdk-invocation-id")
            .ifPresent(id -> Events.write(event.with("invocation", id)));
      }
    } catch (RuntimeException | LinkageError error) {
      Events.reportMissing("calls", "cannot report a call", error);
    }
  }

  private static Json callEvent() {
    List<Frame> stack = Frame.inProject(new Throwable());
    TestRun run = TestRun.CURRENT.get();
    String test = run == null ? Events.PARENT_TEST : run.enterCall(stack);
    if (stack.size() > MAX_FRAMES) {
      // Without its middle, a deep stack still has the test and the method that it called.
      stack.subList(MAX_FRAMES - 4, stack.size() - 4).clear();
    }
    List<Json> frames = stack.stream().map(Frame::toJson).collect(Collectors.toList());
    Json missing = new Json().with("caches", "the plugin for Java cannot move the clock");
    return Events.event("call", test).with("stack", frames).with("missing", missing);
  }
}
