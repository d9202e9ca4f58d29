// Writes events. net/http does not import encoding/json.

package http

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

func meridianWriteCall(invocation string, maxAttempts int, timeouts meridianTimeouts) {
	stack, setup := meridianStack()
	frames := make([]string, len(stack))
	for i, it := range stack {
		frames[i] = fmt.Sprintf(`{"file":%s,"line":%d,"function":%s,"in_test":%t}`,
			meridianQuote(it.file), it.line, meridianQuote(it.function), it.inTest)
	}
	event := fmt.Sprintf(
		`{"event":"call","invocation":%s,"stack":[%s],"client":%s,"can_time_out":%t,"has_new_stack":true`,
		meridianQuote(invocation), strings.Join(frames, ","),
		meridianQuote(meridianClientName(stack, maxAttempts, timeouts)), timeouts.canTrigger())
	event += `,"missing":{"caches":"the plugin for Go cannot see cache hits"}`
	if setup != "" {
		event += `,"setup":` + meridianQuote(setup)
	}
	if meridianOpenRequest != nil {
		event += `,"has_clock":true`
	}
	if timeouts.configured > 0 {
		event += fmt.Sprintf(`,"timeout_ms":%d`, timeouts.configured.Milliseconds())
	}
	meridianWriteEvent(event + "}")
}

func meridianWriteEvent(event string) {
	// A process may outlive its run, and then has no file to report to.
	if file, err := os.OpenFile(meridianEvents, os.O_WRONLY|os.O_APPEND, 0); err == nil {
		_, _ = file.WriteString(event + "\n")
		_ = file.Close()
	}
}

// meridianClientName uses the calling package, since a request does not tell who created its client.
func meridianClientName(stack []meridianFrame, maxAttempts int, timeouts meridianTimeouts) string {
	place, timeout := "unknown", "none"
	if len(stack) > 0 {
		place, _ = filepath.Rel(meridianRoot, filepath.Dir(stack[0].file))
	}
	if timeouts.configured > 0 {
		timeout = fmt.Sprintf("%gs", timeouts.configured.Seconds())
	}
	return fmt.Sprintf("%s attempts=%d timeout=%s", place, maxAttempts, timeout)
}

func meridianQuote(text string) string {
	var quoted strings.Builder
	for _, it := range text {
		if it < ' ' || it == '"' || it == '\\' {
			fmt.Fprintf(&quoted, `\u%04x`, it)
		} else {
			quoted.WriteRune(it)
		}
	}
	return `"` + quoted.String() + `"`
}
