// Finds the lines of the project that lead to a request.

package http

import (
	"os"
	"runtime"
	"strings"
)

const (
	meridianFramesMax = 32
	// A deeper stack keeps this many outer frames, for the test and the function that it called.
	meridianOuterFrames = 4
)

var meridianIsTestBinary = len(os.Args) > 0 && strings.HasSuffix(os.Args[0], ".test")

type meridianFrame struct {
	file     string
	line     int
	function string
	inTest   bool
}

// meridianStack returns the frames innermost first. setup is "TestMain" or "init" if one of these
// makes the request.
func meridianStack() (stack []meridianFrame, setup string) {
	callers := runtime.CallersFrames(meridianCallers())
	for more := true; more; {
		var it runtime.Frame
		it, more = callers.Next()
		if source := meridianSourceOf(it.File); source != nil {
			function := source.functionAt(it.Line)
			stack = append(stack, meridianFrame{source.path, it.Line, function, source.isTest})
			if source.isTest && function == "TestMain" {
				setup = function
			}
		} else if strings.HasPrefix(it.Function, "runtime.doInit") && len(stack) > 0 {
			setup = "init"
		}
	}
	if len(stack) > meridianFramesMax {
		outer := stack[len(stack)-meridianOuterFrames:]
		stack = append(stack[:meridianFramesMax-meridianOuterFrames], outer...)
	}
	if !meridianIsTestBinary {
		setup = ""
	}
	return stack, setup
}

func meridianCallers() []uintptr {
	for size := 256; ; size *= 2 {
		callers := make([]uintptr, size)
		if count := runtime.Callers(0, callers); count < size {
			return callers[:count]
		}
	}
}
