package store

import (
	"testing"
	"time"
)

// TestClocksAgree needs skipped waits.
func TestClocksAgree(t *testing.T) {
	start := time.Now()
	Exists(us, key)
	time.Sleep(time.Hour)
	end := time.Now()
	for _, it := range []time.Duration{end.Sub(start), end.Round(0).Sub(start), time.Since(start)} {
		if it.Round(time.Hour) != time.Hour {
			t.Errorf("an hour took %v", it)
		}
	}
}

func TestDataKey(t *testing.T) {
	must(DataKey(us, key))
}
