// This model says what one key of a table does if its operations come one at a time.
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
)

// A place is a record of the key in the topic.
type place struct {
	Offset int64
	// This is the offset of the key's record before it.
	Follows int64
}

type operation struct {
	Client   int
	CallNs   int64
	ReturnNs int64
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
	last     int64
	value    string
	ids      *storedId
	hasEnded bool
}

var model = porcupine.Model{
	Init: func() any { return state{last: none} },
	Step: func(before, input, _ any) (bool, any) { return before.(state).step(input.(operation)) },
	// Porcupine compares states only after the same operations, so the same last record means the same ids.
	Equal: func(a, b any) bool {
		return a.(state).last == b.(state).last && a.(state).value == b.(state).value
	},
	DescribeOperation: func(input, _ any) string { return fmt.Sprintf("%+v", input) },
	DescribeState:     func(each any) string { return fmt.Sprintf("%q at %d", each.(state).value, each.(state).last) },
}

func (s state) step(op operation) (bool, state) {
	switch op.Outcome {
	case "read":
		return op.Offset == s.rowOffset() && op.Value == s.value, s
	case "stored":
		return s.store(op)
	case "duplicate":
		return op.Offset != none && op.Offset == s.offsetOf(op.Id), s
	case "conflict":
		return s.offsetOf(op.Id) == none && !s.fits(op), s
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
		if at.Follows != s.last || at.Offset <= s.last || !s.fits(op) || s.offsetOf(op.Id) != none {
			continue
		}
		s.last = at.Offset
		s.value = op.Value
		if op.Id != "" {
			s.ids = &storedId{op.Id, at.Offset, s.ids}
		}
		return true, s
	}
	return false, s
}

func (s state) rowOffset() int64 {
	if s.value == "" {
		return none
	}
	return s.last
}

func (s state) fits(op operation) bool {
	return op.Expects == anyOffset || op.Expects == s.rowOffset()
}

func (s state) offsetOf(id string) int64 {
	for each := s.ids; each != nil && id != ""; each = each.earlier {
		if each.id == id {
			return each.offset
		}
	}
	return none
}
