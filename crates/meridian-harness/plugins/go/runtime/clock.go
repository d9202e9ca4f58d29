// Adds the skipped time to the runtime's clocks, which all timers and deadlines follow.

package runtime

import "internal/runtime/atomic"

var meridianSkipped, meridianWrites atomic.Int64

func meridianNow() (sec int64, nsec int32, mono int64) {
	// On most targets, its monotonic reading already has the skipped time. That of nanotime1 never does.
	sec, nsec, _ = time_now()
	skipped := meridianSkipped.Load()
	fraction := int64(nsec) + skipped
	return sec + fraction/1e9, int32(fraction % 1e9), nanotime1() + skipped
}

func meridianCountWrite(mode int) {
	if mode == 'w' {
		meridianWrites.Add(1)
	}
}

// MeridianSetSkipped takes the total in nanoseconds.
func MeridianSetSkipped(skipped int64) {
	meridianSkipped.Store(skipped)
	systemstack(func() { wakeNetPoller(0) })
}

// MeridianNextTimer returns when the first timer is due, or 0 without one, and the current time.
func MeridianNextTimer() (due, now int64) {
	return timeSleepUntil() % maxWhen, nanotime()
}

// MeridianWrites counts the writes to sockets and pipes.
func MeridianWrites() int64 {
	return meridianWrites.Load()
}
