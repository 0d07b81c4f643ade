package awa

import "cmp"

// Channel is a destination for notifications: a notify URL, the on_event script or the heartbeat URL.
// Only callers with the cluster key see an agent's channels, because an ID lets its reader test guesses of the URL.
type Channel struct {
	// ID is a hash of the URL, or of the script's path. It is the same on all agents that have the channel.
	ID    string       `json:"id"`
	State ChannelState `json:"state,omitempty"`
	// Sent is a hash of the agent's ledger for the channel, or "" if the ledger is empty.
	Sent string `json:"sent,omitempty"`
	// Others is how many other agents had the channel when they last answered.
	Others int `json:"others,omitempty"`
}

// ChannelState is what an agent is doing with a channel. "" means that it has nothing to send.
type ChannelState string

// The states of a channel.
const (
	// ChannelSending: a message is under way, or waits for another attempt.
	ChannelSending ChannelState = "sending"
	// ChannelFailing: messages have failed for so long that the agent reports NotNotified.
	ChannelFailing ChannelState = "failing"
	// ChannelUnusable: the agent can't even try, for example because the script is missing.
	ChannelUnusable ChannelState = "unusable"
)

// MaxChannels is the most channels in a ping answer.
const MaxChannels = 200

func (c Channel) check() error {
	return cmp.Or(checkWord("id", c.ID, false), checkWord("state", string(c.State), true), checkWord("sent", c.Sent, true))
}
