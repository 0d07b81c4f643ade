package hosts

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/words"
)

// The comments that identify the list of a file, valid in both languages. packaging/hosts/awa-hosts ignores the
// position when it compares files.
const (
	clusterMark  = "# cluster: "
	positionMark = "# position: "
)

// Errors of Installed.Check.
var (
	ErrOldList      = errors.New("its node list lacks recent changes (" + string(awa.OldList) + ")")
	ErrOtherCluster = errors.New("it belongs to a different cluster from the installed file")
	ErrOlder        = errors.New("its node list is older than the installed file")
)

// Installed identifies the list from which a file was written. The zero value means no file.
type Installed struct {
	cluster  string
	history  awa.History
	state    uint64
	silences map[string]int64 // see silenceMark
}

func (f *file) writeHeader(set awa.NodeSet, needs string) {
	f.printf("# Written by awa-agent node list. Don't edit this file: change the node list.\n")
	f.printf("# It needs the commands and templates in %s.\n", needs)
	f.printf("# See \"Hosts from the node list\" in /usr/share/doc/are-we-alive/docs/icinga-and-nagios.md.\n")
	f.printf("%s%q\n", clusterMark, set.Cluster)
	if f.Position {
		f.printf("%s%q %d\n", positionMark, set.History, set.State)
	}
}

// ReadInstalled reads the marks in a file that Write returned. It ignores all other text.
func ReadInstalled(text string) (Installed, error) {
	in := Installed{silences: map[string]int64{}}
	var history string
	var err error
	for line := range strings.Lines(text) {
		if rest, ok := strings.CutPrefix(line, clusterMark); ok {
			_, err = fmt.Sscanf(rest, "%q", &in.cluster)
		}
		if rest, ok := strings.CutPrefix(line, positionMark); ok {
			_, err = fmt.Sscanf(rest, "%q %d", &history, &in.state)
		}
		if rest, ok := strings.CutPrefix(line, silenceMark); ok {
			var name string
			var ended int64
			_, err = fmt.Sscan(rest, &name, &ended)
			in.silences[name] = ended
		}
		if err != nil {
			return Installed{}, fmt.Errorf("the line %q is damaged", words.Clip(strings.TrimSpace(line)))
		}
	}
	in.history, err = awa.ParseHistory(history)
	return in, err
}

// Check returns ErrEmpty, ErrOldList, ErrOtherCluster or ErrOlder if an agent's list must not replace the installed
// one. A list that was recovered or restored later can replace it, even if it has fewer changes.
func (in Installed) Check(set awa.NodeSet) error {
	hasPosition := in.history != awa.History{}
	continues := set.History == in.history && set.State >= in.state
	switch {
	case len(set.Nodes) == 0:
		return ErrEmpty
	case set.OldList:
		return ErrOldList
	case in.cluster != "" && set.Cluster != in.cluster:
		return ErrOtherCluster
	case hasPosition && !continues && set.History.Epoch <= in.history.Epoch:
		return ErrOlder
	}
	return nil
}

// Compare orders the lists of several agents, the best last. Within a cluster, that is the newest list. Between
// clusters it is the longest, because a reinstalled server can be alone in a cluster of its own.
func Compare(a, b awa.NodeSet) int {
	if a.Cluster != b.Cluster {
		return cmp.Compare(len(a.Nodes), len(b.Nodes))
	}
	return cmp.Or(cmp.Compare(a.History.Epoch, b.History.Epoch), cmp.Compare(a.State, b.State))
}
