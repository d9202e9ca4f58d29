// Reads the project's source files for the frames of a stack.

package http

import (
	"os"
	"path/filepath"
	"reflect"
	"runtime"
	"strings"
	"sync"
)

type meridianSource struct {
	path   string
	lines  []string
	isTest bool
}

var (
	meridianSources           sync.Map
	meridianStartDirectory, _ = os.Getwd()
)

// meridianSourceOf returns nil for a file of Go or of a dependency.
func meridianSourceOf(file string) *meridianSource {
	source, isKnown := meridianSources.Load(file)
	if !isKnown {
		source = meridianReadSource(file)
		meridianSources.Store(file, source)
	}
	return source.(*meridianSource)
}

func meridianReadSource(file string) *meridianSource {
	if !filepath.IsAbs(file) {
		file = meridianUntrimmedPath(file)
	} else if strings.HasPrefix(file, meridianStandardLibrary()) {
		return nil
	}
	path, err := filepath.EvalSymlinks(file)
	inRoot := strings.TrimPrefix(path, meridianRoot)
	if err != nil || strings.Contains(inRoot, "@v") || strings.Contains(inRoot, "/vendor/") {
		return nil
	}
	content, err := os.ReadFile(path)
	if err != nil {
		return nil
	}
	source := &meridianSource{path, strings.Split(string(content), "\n"), strings.HasSuffix(path, "_test.go")}
	// Test helpers that several packages share cannot be in a _test.go file.
	for _, parameter := range []string{" *testing.T,", " *testing.T)", " testing.TB,", " testing.TB)"} {
		source.isTest = source.isTest || strings.Contains(string(content), parameter)
	}
	return source
}

func meridianStandardLibrary() string {
	address := reflect.ValueOf(strings.Fields).Pointer()
	file, _ := runtime.FuncForPC(address).FileLine(address)
	return filepath.Dir(filepath.Dir(file)) + "/"
}

// meridianUntrimmedPath reverses -trimpath for a file of the module in which the process started.
// It returns "" for any other.
func meridianUntrimmedPath(file string) string {
	for folder := meridianStartDirectory; folder != filepath.Dir(folder); folder = filepath.Dir(folder) {
		content, _ := os.ReadFile(filepath.Join(folder, "go.mod"))
		for _, line := range strings.Split(string(content), "\n") {
			words := strings.Fields(line)
			if len(words) > 1 && words[0] == "module" && strings.HasPrefix(file, words[1]+"/") {
				return folder + file[len(words[1]):]
			}
		}
	}
	return ""
}

// functionAt names the declaration around a line, such as Store.Seal. The runtime's name of a closure
// depends on inlining, so scenarios and IDs would change with the compiler's version and flags.
func (source *meridianSource) functionAt(line int) string {
	for ; line > 0 && line <= len(source.lines); line-- {
		text := source.lines[line-1]
		if strings.HasPrefix(text, "var ") {
			break
		}
		if !strings.HasPrefix(text, "func ") {
			continue
		}
		receiver, rest, _ := strings.Cut(text, ")")
		if strings.HasPrefix(receiver, "func (") {
			return meridianDeclaredName(receiver[len("func ("):]) + "." + meridianDeclaredName(rest)
		}
		return meridianDeclaredName(text)
	}
	return "init"
}

// meridianDeclaredName returns the last word before any parameters or type parameters.
func meridianDeclaredName(text string) string {
	text = strings.TrimSpace(text[:strings.IndexAny(text+"(", "([")])
	return text[strings.LastIndexAny(text, " *")+1:]
}
