// The test adds the application, which is ../go/orders.go.
package orders

import (
	"testing"

	"github.com/onsi/ginkgo/v2"
)

func TestOrders(t *testing.T) { ginkgo.RunSpecs(t, "Orders") }

var _ = ginkgo.It("seals", func() {
	if err := Seal("alias/orders"); err != nil {
		ginkgo.Fail("Unexpected error:\n" + err.Error())
	}
})
