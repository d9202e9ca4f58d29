// See client_programs.py.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"meridian.invalid/meridiantest"
)

type step struct {
	meridiantest.Calls
	Call, Name, Code, Alias, Material, Method, Path string
	Regions                                         []string
	SeedFile                                        string `json:"seed_file"`
	RealAWS                                         bool   `json:"real_aws"`
	Ms                                              int64
	Body                                            any
}

// A driver is a test whose Fatalf ends only the current call.
type driver struct {
	testing.TB
	cluster *meridiantest.Cluster
	faults  map[string]*meridiantest.Fault
}

type failure string

func (d *driver) Fatalf(format string, args ...any) { panic(failure(fmt.Sprintf(format, args...))) }

func (d *driver) keep(fault *meridiantest.Fault) string {
	d.faults[fault.ID] = fault
	return fault.ID
}

func (d *driver) call(s step) (value any) {
	c, duration := d.cluster, time.Duration(s.Ms)*time.Millisecond
	switch s.Call {
	case "start":
		options := []meridiantest.Option{meridiantest.WithRegions(s.Regions...), meridiantest.WithSeedFile(s.SeedFile)}
		if s.RealAWS {
			options = append(options, meridiantest.WithRealAWS())
		}
		c = meridiantest.New(d, options...)
		d.cluster = c
		return map[string]any{"endpoint": c.Endpoint(), "regions": c.Regions(), "grpc_target": c.GRPCTarget()}
	case "stop":
		if err := c.Close(); err != nil {
			d.Fatalf("%v", err)
		}
	case "getenv":
		for _, entry := range c.Environ(d) {
			if text, ok := strings.CutPrefix(entry, s.Name+"="); ok {
				return text
			}
		}
	case "reset":
		c.Reset(d)
	case "now":
		return c.Now(d, s.Region).Unix()
	case "skip_time":
		c.SkipTime(d, duration)
	case "advance_clock":
		c.AdvanceClock(d, duration, strings.Fields(s.Region)...)
	case "create_imported_key":
		key := meridiantest.ImportedKey{Regions: s.Regions, Alias: s.Alias}
		if s.Material != "" {
			key.Material = []byte(s.Material)
		}
		if duration == 0 {
			return c.CreateImportedKey(d, key)
		}
		return c.CreateImportedKeyTimeout(d, key, duration)
	case "wait_until_regions_agree":
		c.WaitUntilRegionsAgree(d, duration)
	case "cut":
		return d.keep(c.Cut(d, s.Regions[0], s.Regions[1]))
	case "crash":
		return d.keep(c.Crash(d, s.Region))
	case "refuse":
		return d.keep(c.Refuse(d, s.Calls, s.Code))
	case "lose_answers":
		return d.keep(c.LoseAnswers(d, s.Calls))
	case "stale":
		return d.keep(c.Stale(d, s.Region, duration))
	case "fault":
		return d.keep(c.Inject(d, s.Body))
	case "heal_fault":
		d.faults[s.Name].Heal(d)
	case "heal":
		c.Heal(d)
	case "set_profile":
		c.SetProfile(d, s.Name)
	case "request":
		c.Request(d, s.Method, s.Path, s.Body, &value)
	default:
		panic("unknown call " + s.Call)
	}
	return value
}

func (d *driver) respond(s step) (response map[string]any) {
	defer func() {
		switch cause := recover().(type) {
		case nil:
		case failure:
			response = map[string]any{"error": cause}
		default:
			panic(cause)
		}
	}()
	return map[string]any{"value": d.call(s)}
}

func TestDriver(t *testing.T) {
	d := &driver{TB: t, faults: map[string]*meridiantest.Fault{}}
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var s step
		if err := json.Unmarshal(lines.Bytes(), &s); err != nil {
			t.Fatal(err)
		}
		if err := json.NewEncoder(os.Stdout).Encode(d.respond(s)); err != nil {
			t.Fatal(err)
		}
	}
}
