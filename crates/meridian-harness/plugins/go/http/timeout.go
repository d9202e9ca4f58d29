// Ends an attempt with the timeout that would expire first if the server never responded.

package http

import (
	"context"
	"time"
)

// How long a request really waits before its context expires early. An application may use a timer
// of its own to try another region under the same context.
const meridianContextWaitMax = 2 * time.Second

type meridianCallerKey struct{}

type meridianCaller struct {
	ctx     context.Context
	timeout time.Duration
}

// meridianWithCaller records the SDK's context before Client.Timeout adds a deadline to it.
func meridianWithCaller(req *Request, client *Client) *Request {
	if meridianInvocation(req) == "" {
		return req
	}
	caller := meridianCaller{req.Context(), client.Timeout}
	return req.WithContext(context.WithValue(caller.ctx, meridianCallerKey{}, caller))
}

type meridianTimeouts struct {
	// The SDK does not retry after this context has expired.
	ctx context.Context
	// The shortest timeout of one attempt with its error, or zero.
	attempt time.Duration
	err     error
	// The shortest one among the client's settings, which is the same in every run.
	configured time.Duration
}

func meridianTimeoutsOf(transport *Transport, req *Request) meridianTimeouts {
	timeouts := meridianTimeouts{ctx: req.Context()}
	if caller, ok := req.Context().Value(meridianCallerKey{}).(meridianCaller); ok {
		timeouts.ctx = caller.ctx
		timeouts.add(caller.timeout, context.DeadlineExceeded)
	}
	timeouts.add(transport.ResponseHeaderTimeout, errTimeout)
	if get, ok := req.Context().Value("meridian.readTimeout").(func() (time.Duration, error)); ok {
		timeouts.add(get())
	}
	timeouts.configured = timeouts.attempt
	// A RoundTripper of the application may have added a deadline.
	outer, _ := timeouts.ctx.Deadline()
	if inner, ok := req.Context().Deadline(); ok && !inner.Equal(outer) {
		timeouts.add(time.Until(inner), context.DeadlineExceeded)
	}
	return timeouts
}

func (timeouts *meridianTimeouts) add(timeout time.Duration, err error) {
	if timeout > 0 && (timeouts.attempt == 0 || timeout < timeouts.attempt) {
		timeouts.attempt, timeouts.err = timeout, err
	}
}

func (timeouts *meridianTimeouts) canTrigger() bool {
	_, hasDeadline := timeouts.ctx.Deadline()
	return hasDeadline || timeouts.attempt > 0
}

// trigger returns the error of the attempt with this number, starting at 1.
func (timeouts *meridianTimeouts) trigger(attempt int) error {
	deadline, hasDeadline := timeouts.ctx.Deadline()
	// The earlier attempts would have used up their share of the deadline.
	if !hasDeadline || timeouts.attempt > 0 && timeouts.attempt*time.Duration(attempt) < time.Until(deadline) {
		return timeouts.err
	}
	timer := time.AfterFunc(meridianContextWaitMax, func() { meridianExpire(timeouts.ctx) })
	defer timer.Stop()
	<-timeouts.ctx.Done()
	return timeouts.ctx.Err()
}
