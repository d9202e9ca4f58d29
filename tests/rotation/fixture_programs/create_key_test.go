// See fixture_drivers.py.
package main

import (
	"fmt"
	"io"
	"os"
	"testing"

	"meridian.invalid/meridiantest"
)

func TestCreateKey(t *testing.T) {
	meridian := meridiantest.New(t)
	fmt.Println("ready")
	if _, err := io.ReadAll(os.Stdin); err != nil {
		t.Fatal(err)
	}
	regions := []string{"us-east-1", "eu-west-1", "ap-southeast-2"}
	fmt.Println(meridian.CreateImportedKey(t, meridiantest.ImportedKey{Regions: regions, Alias: "orders"}))
}
