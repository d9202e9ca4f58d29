s/r\.handleAttempt(attemptCtx,/r.handleAttempt(meridianWithBackoffFlag(attemptCtx),/
s/sdk\.SleepWithContext(ctx, retryDelay)/sdk.SleepWithContext(ctx, meridianBackoff(ctx, retryDelay))/
