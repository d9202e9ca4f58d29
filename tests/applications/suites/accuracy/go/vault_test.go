package backupvault

import (
	"crypto/rand"
	"slices"
	"testing"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newVault(t *testing.T) (*Service, Vault) {
	t.Helper()
	s, err := New()
	check(t, err)
	v, err := s.Create(t.Context(), "test-"+rand.Text())
	check(t, err)
	return s, v
}

func roundTrip(t *testing.T, s *Service, v Vault) {
	t.Helper()
	b, err := s.Seal(t.Context(), v, []byte("nightly dump"))
	check(t, err)
	got, err := s.Open(t.Context(), b)
	check(t, err)
	if string(got) != "nightly dump" {
		t.Fatalf("opened %q", got)
	}
}

func TestSealAndOpen(t *testing.T) {
	s, v := newVault(t)
	roundTrip(t, s, v)
}

func TestDamagedBackupIsRejected(t *testing.T) {
	s, v := newVault(t)
	b, err := s.Seal(t.Context(), v, []byte("ledger"))
	check(t, err)
	b.Data[0] ^= 1
	if _, err := s.Open(t.Context(), b); err == nil {
		t.Fatal("opened a damaged backup")
	}
}

func TestReplicatedVault(t *testing.T) {
	s, v := newVault(t)
	check(t, s.Replicate(t.Context(), v))
	roundTrip(t, s, v)
}

func TestRotation(t *testing.T) {
	s, v := newVault(t)
	check(t, s.SetRotation(t.Context(), v, 180))
	roundTrip(t, s, v)
}

func TestReaders(t *testing.T) {
	s, v := newVault(t)
	const role = "arn:aws:iam::111122223333:role/"
	want := []string{role + "audit", role + "restore", role + "verify"}
	for _, principal := range want {
		_, err := s.AddReader(t.Context(), v, principal)
		check(t, err)
	}
	var got []string
	check(t, poll(t.Context(), func() (err error) {
		if got, err = s.Readers(t.Context(), v); err == nil && len(got) < len(want) {
			return errNotYet
		}
		return err
	}))
	if !slices.Equal(got, want) {
		t.Fatalf("readers = %v, want %v", got, want)
	}
}

func TestRetire(t *testing.T) {
	s, v := newVault(t)
	check(t, s.Replicate(t.Context(), v))
	check(t, s.Retire(t.Context(), v, RecoveryRegion))
	check(t, s.Retire(t.Context(), v, HomeRegion))
}
