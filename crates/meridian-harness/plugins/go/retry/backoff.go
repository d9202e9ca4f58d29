// Skips the SDK's sleep after an attempt that a test fault has failed.

package retry

import (
	"context"
	"time"
)

// The plugin's code in net/http sets the flag. The key is a string, so that each package still
// compiles if the other has no plugin.
const meridianSkipsBackoffKey = "meridian.skipsBackoff"

func meridianWithBackoffFlag(ctx context.Context) context.Context {
	return context.WithValue(ctx, meridianSkipsBackoffKey, make(chan struct{}, 1))
}

func meridianBackoff(ctx context.Context, delay time.Duration) time.Duration {
	if flag, _ := ctx.Value(meridianSkipsBackoffKey).(chan struct{}); len(flag) > 0 {
		return 0
	}
	return delay
}
