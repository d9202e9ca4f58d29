package orders

import "testing"

func TestList(t *testing.T) {
	t.Parallel()
	if _, err := call("ListKeys", object{}); err != nil {
		t.Fatal(err)
	}
}

func TestSeal(t *testing.T) {
	t.Parallel()
	t.Run("first order", func(t *testing.T) {
		if err := Seal("alias/orders"); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("excluded by the command", func(t *testing.T) { t.Fatal("it ran") })
}
