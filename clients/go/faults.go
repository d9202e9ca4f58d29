package meridiantest

import (
	"errors"
	"net/http"
	"net/url"
	"strings"
	"testing"
	"time"
)

// A Fault lasts until [Fault.Heal], or until the test that injected it ends.
type Fault struct {
	ID      string
	cluster *Cluster
}

// Heal ends the fault. It does nothing if the fault has already ended.
func (f *Fault) Heal(t testing.TB) {
	t.Helper()
	if f.cluster.closed.Load() {
		return
	}
	path := "/chaos/faults/" + url.PathEscape(f.ID)
	err := f.cluster.send(request{method: http.MethodDelete, url: path}, nil)
	var refused *statusError
	if !errors.As(err, &refused) || refused.status != http.StatusNotFound {
		check(t, err)
	}
}

// Inject injects any fault that POST /chaos/faults takes, given as a map or a json.RawMessage.
func (c *Cluster) Inject(t testing.TB, fault any) *Fault {
	t.Helper()
	injected := &Fault{cluster: c}
	c.Request(t, http.MethodPost, "/chaos/faults", fault, injected)
	t.Cleanup(func() { injected.Heal(t) })
	return injected
}

// Cut partitions the network between two regions or nodes. Clients still reach both.
func (c *Cluster) Cut(t testing.TB, one, other string) *Fault {
	t.Helper()
	link := object{"from": one, "to": other, "both_directions": true}
	return c.Inject(t, object{"link": link, "cut": object{}})
}

// Crash crashes a region, or the node "REGION/ID" or "REGION/leader". It restarts from its disks when
// the fault ends.
func (c *Cluster) Crash(t testing.TB, region string) *Fault {
	t.Helper()
	return c.Inject(t, object{regionOrNode(region): region, "crash": object{}})
}

// regionOrNode returns the field of a fault that takes this name.
func regionOrNode(name string) string {
	if strings.Contains(name, "/") {
		return "node"
	}
	return "region"
}

// Calls selects the KMS requests that a fault affects.
type Calls struct {
	Region    string
	Operation string // For example "Encrypt". Default: all operations.
	First     int    // Only the first N requests. Default: all calls.
}

func (c Calls) fault(effect string, parameters object) object {
	calls := object{"region": c.Region}
	if c.Operation != "" {
		calls["operation"] = c.Operation
	}
	fault := object{"calls": calls, effect: parameters}
	if c.First != 0 {
		fault["first"] = c.First
	}
	return fault
}

// Refuse fails requests with an AWS error code, such as "ThrottlingException".
func (c *Cluster) Refuse(t testing.TB, calls Calls, code string) *Fault {
	t.Helper()
	return c.Inject(t, calls.fault("refuse", object{"code": code}))
}

// LoseAnswers drops responses. The requests still take effect.
func (c *Cluster) LoseAnswers(t testing.TB, calls Calls) *Fault {
	t.Helper()
	return c.Inject(t, calls.fault("lose", object{}))
}

// Stale makes reads in a region or at a node lag behind writes, but never to before the fault started.
func (c *Cluster) Stale(t testing.TB, region string, by time.Duration) *Fault {
	t.Helper()
	return c.Inject(t, object{regionOrNode(region): region, "stale": object{"by_ms": by.Milliseconds()}})
}

// SetProfile sets the replication lag: "instant", "aws-typical", "aws-worst", "adversarial"
// or "always-stale".
func (c *Cluster) SetProfile(t testing.TB, name string) {
	t.Helper()
	c.Request(t, http.MethodPut, "/chaos/profile/"+url.PathEscape(name), nil, nil)
}

// Heal ends all faults.
func (c *Cluster) Heal(t testing.TB) {
	t.Helper()
	c.Request(t, http.MethodDelete, "/chaos/faults", nil, nil)
}
