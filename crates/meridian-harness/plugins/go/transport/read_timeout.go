// Passes the SDK's read timeout to the plugin's code in net/http, which cannot see it in the dialer.

package http

import (
	"context"
	"net/http"
	"time"
)

func meridianWithReadTimeout(req *http.Request, client *BuildableClient) *http.Request {
	timeout, _ := client.GetReadTimeout()
	if timeout <= 0 {
		return req
	}
	get := func() (time.Duration, error) { return timeout, &ResponseTimeoutError{TimeoutDur: timeout} }
	return req.WithContext(context.WithValue(req.Context(), "meridian.readTimeout", get))
}
