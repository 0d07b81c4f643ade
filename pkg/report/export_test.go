package report

// What the tests from outside compare with.
var (
	Printable = printable
	RTTLabel  = rttLabel
	LabelTag  = labelTag

	DisplayWidth = displayWidth
)
