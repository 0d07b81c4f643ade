package wire

// ChannelTest is the body of POST /v1/notify/test. It has no text, because the agent supplies that.
type ChannelTest struct {
	Channel string `json:"channel"` // the awa.Channel.ID
	// Entries is a value of notify with that channel, if the cluster is about to get it. An agent without a key ignores it.
	Entries string `json:"entries,omitempty"`
	// Drill is the name of a node whose outage a notify URL is told of, or "" for a test message.
	Drill string `json:"drill,omitempty"`
	// Recovery selects the drill's second message.
	Recovery bool `json:"recovery,omitempty"`
}

// ChannelResult is the answer to POST /v1/notify/test.
type ChannelResult struct {
	// Title is the headline that a notify URL was sent, or "" if the URL gets no such message.
	Title string `json:"title,omitempty"`
	// Error is why the test failed, without secrets, or "".
	Error string `json:"error,omitempty"`
	// IsBusy is set if the service was slow or asked for a pause, so that another attempt would prove nothing.
	IsBusy bool `json:"busy,omitempty"`
	// Environment has, after a failure, a hash of each variable that applies to the URL, by its name.
	Environment map[string]string `json:"environment,omitempty"`
	// Output has the script's last lines. Only a caller on the agent's server gets them, because they may have secrets.
	Output []string `json:"output,omitempty"`
	// LacksStatus is set if the script's message had no node status.
	LacksStatus bool `json:"lacks_status,omitempty"`
}

// ChannelIDs is the body of POST /v1/notify/hold, and its answer.
type ChannelIDs struct {
	Channels []string `json:"channels"`
}
