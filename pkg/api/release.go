package api

import (
	"context"

	"are-we-alive/pkg/api/internal/wire"
	"are-we-alive/pkg/awa"
)

// firstRelease is the commit of the release whose agents lack some of the calls.
const firstRelease = "d12ac39"

// CheckFeature returns an error when an agent is too old for a feature, such as "cluster names". Such an agent takes
// an edit that uses the feature, and stores it without any effect.
func (c *Client) CheckFeature(ctx context.Context, addr, feature string) error {
	self, err := c.Ping(ctx, addr, false)
	if err == nil && self.State > 0 && self.Digest == (awa.Digest{}) { // Compat: only d12ac39 lacks Self.Digest.
		return tooOld(addr, feature)
	}
	return err
}

func tooOld(addr, feature string) error {
	return awa.Faultf(wire.CodeNotFound, "the agent at %s is release %s, which has no %s: upgrade it, or ask a "+
		"newer agent (--agent)", addr, firstRelease, feature)
}
