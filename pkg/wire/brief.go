package wire

import "are-we-alive/pkg/awa"

// BriefNodeStatus is an element of the answer of GET /v1/status?brief=1. Clients read it as a NodeStatus.
type BriefNodeStatus struct {
	NodeStatus
	Status *BriefSelf `json:"status"` // replaces NodeStatus.Status
}

// BriefSelf has the keys of awa.Self that package report needs; see TestBrief_changesNoOutput.
type BriefSelf struct {
	Name    string   `json:"name"`
	UID     string   `json:"uid"`
	Started int64    `json:"started,omitempty"`
	Booted  int64    `json:"booted,omitempty"`
	Version string   `json:"version"`
	Sees    []uint64 `json:"sees"`

	Unwatched []string `json:"unwatched,omitempty"`
}

// NewBriefNodeStatus returns a node as it is in a brief status.
func NewBriefNodeStatus(n awa.NodeStatus) BriefNodeStatus {
	brief := BriefNodeStatus{NodeStatus: NewNodeStatus(n)}
	if s := n.Self; s != nil {
		brief.Status = &BriefSelf{
			Name: s.Name, UID: s.UID, Started: s.Started, Booted: s.Booted, Version: s.Version, Sees: s.Sees,
			Unwatched: s.Unwatched,
		}
	}
	return brief
}
