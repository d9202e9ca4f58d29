// Expires a context before its deadline, for which package context has no API.

package http

import (
	"context"
	"reflect"
	"sync"
	"time"
)

// meridianExpire fires the timer of the nearest ancestor that has one, which has the earliest
// deadline. A context of an unknown structure is left to expire in real time.
func meridianExpire(ctx context.Context) {
	// reflect panics if a field is missing or has another type.
	defer func() { _ = recover() }()
	value := reflect.Indirect(reflect.ValueOf(ctx))
	for value.Type().String() != "context.timerCtx" {
		value = reflect.Indirect(value.FieldByName("Context").Elem())
	}
	pointerTo := func(name string) any {
		field := value.FieldByName(name)
		return reflect.NewAt(field.Type(), field.Addr().UnsafePointer()).Interface()
	}
	mutex, timer := pointerTo("mu").(*sync.Mutex), pointerTo("timer").(**time.Timer)
	mutex.Lock()
	defer mutex.Unlock()
	if *timer != nil {
		(*timer).Reset(0)
	}
}
