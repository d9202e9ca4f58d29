package meridiantest

import (
	"crypto/sha256"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
)

// A source is where a cluster comes from: a new process, a reused one, a lease from "meridian test",
// or MERIDIAN_ENDPOINT.
type source struct {
	endpoint  string
	regions   []string
	external  bool       // MERIDIAN_ENDPOINT names it.
	variables *variables // Only a lease comes with them.
	release   func() error
}

func findSource(o options, local func(options) (source, error)) (source, error) {
	if harness := userGetenv("MERIDIAN_HARNESS"); harness != "" {
		return lease(harness, o)
	}
	endpoint := userGetenv("MERIDIAN_ENDPOINT")
	if endpoint != "" && len(o.regions) == 0 && o.seedFile == "" {
		return connect(strings.TrimSuffix(endpoint, "/"), o)
	}
	return local(o)
}

func connect(endpoint string, o options) (source, error) {
	var listed []struct{ Region string }
	list := request{method: http.MethodGet, url: endpoint + "/regions"}
	if err := list.send(o.adminCredentials(), &listed); err != nil {
		return source{}, fmt.Errorf("MERIDIAN_ENDPOINT: %w", err)
	}
	found := source{endpoint: endpoint, external: true, release: func() error { return nil }}
	for _, status := range listed {
		found.regions = append(found.regions, status.Region)
	}
	return found, nil
}

func lease(harness string, o options) (source, error) {
	wanted := object{}
	if len(o.regions) > 0 {
		wanted["regions"] = o.regions
	}
	if o.seedFile != "" {
		path, err := filepath.Abs(o.seedFile)
		if err != nil {
			return source{}, err
		}
		wanted["seed_file"] = path
	}
	var leased struct {
		ID          string
		Endpoint    string
		Regions     []string
		Environment variables
	}
	take := request{method: http.MethodPost, url: harness + "/clusters", body: wanted}
	if err := take.send(o.adminCredentials(), &leased); err != nil {
		return source{}, err
	}
	giveBack := request{method: http.MethodDelete, url: take.url + "/" + leased.ID}
	return source{
		endpoint:  leased.Endpoint,
		regions:   leased.Regions,
		variables: &leased.Environment,
		release:   func() error { return giveBack.send(o.adminCredentials(), nil) },
	}, nil
}

func newProcess(o options) (source, error) {
	p, err := startProcess(o)
	if err != nil {
		return source{}, err
	}
	return p.source(p.stop), nil
}

func reuseProcess(o options) (source, error) {
	key := poolKey{regions: strings.Join(o.regions, ",")}
	if o.seedFile != "" {
		seed, err := os.ReadFile(o.seedFile)
		if err != nil {
			return source{}, fmt.Errorf("reading the seed file: %w", err)
		}
		key.seed = sha256.Sum256(seed)
	}
	p := idle.take(key)
	if p == nil || !p.resetOrStop(o) {
		var err error
		if p, err = startProcess(o); err != nil {
			return source{}, err
		}
	}
	return p.source(func() { idle.put(key, p) }), nil
}

func (p *process) source(release func()) source {
	return source{endpoint: p.endpoint, regions: p.regions, release: func() error {
		release()
		return nil
	}}
}

// resetOrStop reports false if the process has exited, or its seed enforces credentials that we do
// not have. A new process is clean, too.
func (p *process) resetOrStop(o options) bool {
	reset := request{method: http.MethodPost, url: p.endpoint + "/reset"}
	if p.isRunning() && reset.send(o.adminCredentials(), nil) == nil {
		return true
	}
	p.stop()
	return false
}

const maxIdleProcesses = 16

// A poolKey is what a process was started with.
type poolKey struct {
	regions string
	seed    [sha256.Size]byte
}

type poolEntry struct {
	key     poolKey
	process *process
}

// A pool holds the processes that no test uses, the least recently used one first.
type pool struct {
	mu      sync.Mutex
	entries []poolEntry
}

var idle pool

func (p *pool) take(key poolKey) *process {
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, entry := range slices.Backward(p.entries) {
		if entry.key == key {
			p.entries = slices.Delete(p.entries, i, i+1)
			return entry.process
		}
	}
	return nil
}

func (p *pool) put(key poolKey, released *process) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.entries = append(p.entries, poolEntry{key, released})
	if len(p.entries) > maxIdleProcesses {
		go p.entries[0].process.stop()
		p.entries = slices.Delete(p.entries, 0, 1)
	}
}
