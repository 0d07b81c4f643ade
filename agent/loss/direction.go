package loss

import (
	"slices"

	"are-we-alive/pkg/awa"
)

// direction has the samples of all paths to a node, or of all paths from it.
type direction struct {
	// paths are those with enough samples, apart from the outliers. An outlier loses far more than most paths, so its
	// loss doesn't come from the node's link.
	paths    []awa.Samples
	outliers int
	pooled   count // of paths

	// open counts the paths, including outliers, whose loss is not explained. lossy counts those with someLost.
	open, lossy int
}

// outlierMargin is the percentage that any path may lose without being an outlier.
const outlierMargin = 5.0

// measure returns one direction of the paths.
func measure(paths []Path, samplesOf func(*Path) awa.Samples) direction {
	d := direction{paths: make([]awa.Samples, 0, len(paths))}
	for i := range paths {
		s := samplesOf(&paths[i])
		if s.Len() < minSamples {
			continue
		}
		d.paths = append(d.paths, s)
		if paths[i].isExplained() {
			continue
		}
		d.open++
		if s.Lost() >= someLost {
			d.lossy++
		}
	}
	measured := len(d.paths)
	d.paths = withoutOutliers(d.paths)
	d.outliers = measured - len(d.paths)
	d.pooled = pool(d.paths, awa.MaxSamples)
	return d
}

// withoutOutliers removes the paths that lose outlierMargin more than three times the median.
func withoutOutliers(paths []awa.Samples) []awa.Samples {
	if !slices.ContainsFunc(paths, func(s awa.Samples) bool { return percentOf(s) > outlierMargin }) {
		return paths // spares the usual case the sorting
	}
	percents := make([]float64, len(paths))
	for i, s := range paths {
		percents[i] = percentOf(s)
	}
	slices.Sort(percents)
	median := percents[(len(percents)-1)/2]
	return slices.DeleteFunc(paths, func(s awa.Samples) bool { return percentOf(s) > 3*median+outlierMargin })
}

// showsLossyLink reports whether the direction has enough loss, on enough paths, to start blaming the link.
func (d direction) showsLossyLink() bool {
	isWidespread := d.lossy >= 2 && 4*d.lossy >= 3*d.open
	return isWidespread && d.pooled.lost >= manyLost && d.pooled.percent() >= linkPercent
}

// seenBy returns the number of paths that have lost a sample.
func (d direction) seenBy() int {
	n := d.outliers
	for _, s := range d.paths {
		if s.Lost() > 0 {
			n++
		}
	}
	return n
}

// recentPercent returns the loss of some paths since it began. The average of all samples would understate a loss that
// is two minutes old by four fifths. The beginning is the point from which the lost samples most exceed half that
// average (the cumulative sum of Page, 1954).
func recentPercent(paths []awa.Samples) float64 {
	all := pool(paths, awa.MaxSamples)
	excess := func(c count) float64 { return float64(c.lost) - float64(c.samples)*all.percent()/100/2 }
	best := all
	for n := 1; n < awa.MaxSamples; n++ {
		recent := pool(paths, n)
		if recent.lost >= manyLost && excess(recent) > excess(best) {
			best = recent
		}
	}
	if best.samples < all.samples {
		best.lost-- // the beginning was chosen to be a lost sample
	}
	return best.percent()
}

// count is a number of samples, and how many of them are lost.
type count struct{ samples, lost int }

// pool adds up the newest n samples of each path.
func pool(paths []awa.Samples, n int) count {
	var c count
	for _, s := range paths {
		s = s.Newest(n)
		c.samples += s.Len()
		c.lost += s.Lost()
	}
	return c
}

func (c count) percent() float64 {
	if c.samples == 0 {
		return 0
	}
	return 100 * float64(c.lost) / float64(c.samples)
}

func percentOf(s awa.Samples) float64 { return count{s.Len(), s.Lost()}.percent() }
