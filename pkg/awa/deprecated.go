package awa

import "time"

// NextID returns the id that the next CREATE assigns.
//
// Deprecated: use Head().NextID.
func (l *List) NextID() uint64 { return l.Head().NextID }

// NextID returns the id that the next CREATE assigns.
//
// Deprecated: use Head().NextID.
func (d *Draft) NextID() uint64 { return d.Head().NextID }

// Stamp fills in the edit's author and time if they are missing. The edit need not be complete.
//
// Deprecated: use Edit.Parse and ParsedEdit.Stamped.
func (e *Edit) Stamp(by string, at time.Time) error {
	d, err := parseData(e.Data, false)
	if err != nil {
		return err
	}
	stamped, err := ParsedEdit{edit: *e, data: d}.Stamped(by, at)
	if err != nil {
		return err
	}
	*e = stamped.Edit()
	return nil
}
