// This model says what one key of a table does if its operations come one at a time.
//
// A row with a ttl vanishes in the step of an operation that may have come after its expiry, and never returns. No
// operation that was sent after the expiry finds the row, and none that has ended before the expiry misses it.
package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

const (
	// This is the offset of a key without a row, and the one before a key's first record.
	none = -1
	// A write without a condition expects this.
	anyOffset = -2
	// This is the expiry of a row without a ttl.
	never = 0
)

// A place is a record of the key in the topic.
type place struct {
	Offset int64
	// This is the offset of the key's record before it.
	Follows int64
	// Both times are by the leader's clock.
	StampMs   int64
	ExpiresMs int64
}

type operation struct {
	Client   int
	CallNs   int64
	ReturnNs int64
	// The operation lies between these times of the leader's clock.
	SentMs     int64
	ReceivedMs int64
	// It is read, stored, duplicate, conflict, in-doubt or end.
	Outcome string
	// It is empty for a deletion, and for a read that finds no row.
	Value   string
	Id      string
	Expects int64
	// A read or a duplicate has returned this offset. For the end it is that of the key's last record.
	Offset int64
	// A stored write has one place. A write in doubt has each that could be its own.
	Places []place
}

// The states of a search share the tails of this list.
type storedId struct {
	id      string
	offset  int64
	earlier *storedId
}

type state struct {
	// This is the offset of the last record, which may be a deletion.
	last      int64
	value     string
	expiresMs int64
	// An operation has found that the row has expired.
	isGone   bool
	ids      *storedId
	hasEnded bool
}

var model = porcupine.Model{
	Init: func() any { return state{last: none} },
	Step: func(before, input, _ any) (bool, any) { return before.(state).step(input.(operation)) },
	// Porcupine compares states only after the same operations, so the same last record means the same ids.
	Equal: func(a, b any) bool {
		return a.(state).last == b.(state).last && a.(state).value == b.(state).value && a.(state).isGone == b.(state).isGone
	},
	DescribeOperation: func(input, _ any) string { return fmt.Sprintf("%+v", input) },
	DescribeState: func(each any) string {
		s := each.(state)
		return fmt.Sprintf("%q at %d, expires at %d, gone: %t", s.value, s.last, s.expiresMs, s.isGone)
	},
}

func (s state) step(op operation) (bool, state) {
	switch op.Outcome {
	case "read":
		// A read is a refresh and then a get, which hides a row whose time has come since. A renewal that the refresh
		// has preceded may be stored all the same, so the row is not gone by that.
		if op.Offset == none && s.expiresMs != never && op.ReceivedMs >= s.expiresMs {
			return true, s
		}
		return s.between(op.SentMs, op.ReceivedMs, func(row int64) bool {
			return op.Offset == row && (row == none || op.Value == s.value)
		})
	case "stored":
		return s.store(op)
	case "duplicate":
		return op.Offset != none && op.Offset == s.offsetOf(op.Id), s
	case "conflict":
		return s.between(op.SentMs, op.ReceivedMs, func(row int64) bool {
			return s.offsetOf(op.Id) == none && !op.fits(row)
		})
	case "in-doubt":
		// Such a write returns after the end. One that was never stored takes its turn there.
		if s.hasEnded {
			return true, s
		}
		return s.store(op)
	case "end":
		s.hasEnded = true
		return op.Offset == s.last, s
	}
	panic("unknown outcome " + op.Outcome)
}

func (s state) store(op operation) (bool, state) {
	for _, at := range op.Places {
		if at.Follows != s.last || at.Offset <= s.last || s.offsetOf(op.Id) != none {
			continue
		}
		// A condition must hold at the time of its record.
		if fits, _ := s.between(at.StampMs, at.StampMs, op.fits); !fits && op.Expects != anyOffset {
			continue
		}
		s.last = at.Offset
		s.value = op.Value
		s.expiresMs = at.ExpiresMs
		s.isGone = false
		if op.Id != "" {
			s.ids = &storedId{op.Id, at.Offset, s.ids}
		}
		return true, s
	}
	return false, s
}

// Tells whether the row's offset can be accepted at some time between the two. The row stays if it can, since it may
// still vanish in any later step.
func (s state) between(fromMs, toMs int64, accepts func(row int64) bool) (bool, state) {
	if s.value == "" {
		return accepts(none), s
	}
	if s.expiresMs == never {
		return accepts(s.last), s
	}
	if !s.isGone && fromMs < s.expiresMs && accepts(s.last) {
		return true, s
	}
	s.isGone = true
	return toMs >= s.expiresMs && accepts(none), s
}

func (op operation) fits(row int64) bool {
	return op.Expects == anyOffset || op.Expects == row
}

func (s state) offsetOf(id string) int64 {
	for each := s.ids; each != nil && id != ""; each = each.earlier {
		if each.id == id {
			return each.offset
		}
	}
	return none
}
