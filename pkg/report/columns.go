package report

import "are-we-alive/pkg/words"

// cells is one table row, with a text for each column.
type cells [10]string

// The columns.
const (
	columnName = iota
	columnStatus
	columnSince
	columnRTT
	columnResponse
	columnLoss
	columnProbed
	columnAddr
	columnLabels
	columnWhy
)

// heads are the names of the columns.
var heads = cells{"Name", "Status", "Since", "RTT", "Response", "Loss", "Probed", "Host:Port", "Labels", "Why"}

// gap separates two columns.
const gap = "  "

// shrinkSteps lists the steps, applied in order, that fit a table into a narrow terminal. Each step shrinks a column to a
// width; 0 removes the column. The name and the status stay.
var shrinkSteps = [...]struct{ column, to int }{
	{columnAddr, 48}, {columnWhy, 48}, {columnLabels, 16}, {columnAddr, 21}, {columnWhy, 31}, {columnLabels, 0},
	{columnAddr, 0}, {columnRTT, 0}, {columnProbed, 0}, {columnResponse, 0}, {columnLoss, 0}, {columnWhy, 24},
	{columnSince, 0}, {columnWhy, 12}, {columnWhy, 0},
}

// fit returns column widths that fit into the terminal width; 0 omits a column. If terminal is 0, each column is as
// wide as its widest cell.
func fit(rows []cells, terminal int) widths {
	var natural widths
	for column := range natural {
		for _, row := range rows {
			natural[column] = max(natural[column], words.Width(row[column]))
		}
		isOptional := column == columnResponse || column == columnProbed || column == columnLoss // many lists have no such value
		showsEmpty := terminal == 0 && !isOptional
		if showsEmpty || natural[column] > 0 {
			natural[column] = max(natural[column], len(heads[column]))
		}
	}
	if terminal == 0 {
		return natural
	}
	return natural.shrink(terminal)
}

// widths are how wide the columns are.
type widths [len(cells{})]int

// shrink applies shrinkSteps until the columns fit. After it has removed a column it starts again, so that
// the others get the room.
func (w widths) shrink(terminal int) widths {
	narrow := w
	for _, s := range shrinkSteps {
		over := narrow.lineWidth() - terminal
		switch {
		case over <= 0:
			return narrow
		case s.to == 0 && w[s.column] > 0:
			w[s.column] = 0
			return w.shrink(terminal)
		case narrow[s.column] > s.to:
			narrow[s.column] = max(s.to, narrow[s.column]-over)
		}
	}
	return narrow
}

// lineWidth returns the width of all columns and the gaps between them.
func (w widths) lineWidth() int {
	total := 0
	for _, column := range w {
		if column > 0 {
			total += column + len(gap)
		}
	}
	return max(0, total-len(gap))
}

// responseCell returns how long a website took to answer, "2.1 s". It returns "" without an answer, and for other rows.
func responseCell(row Row) string {
	web := webOf(&row.NodeStatus)
	if web.Status == 0 || len(row.nodes) > 1 {
		return ""
	}
	return words.Latency(web.ResponseTime())
}
