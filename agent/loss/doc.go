// Package loss measures packet loss, and decides whether a server's link, a single path or the line between two
// sites is to blame. It sends no packet of its own. This package is for the agent only.
//
// # Samples
//
// A sample is an answered background ping. It is lost if its request had to be sent again and the first copy never
// arrived: package api asks the kernel for that, and package probe counts its own requests. Unanswered and late pings
// don't count, so that outages, restarts and a starved or paused agent don't look like loss.
//
// The caller measures the direction from itself to the node, and sends its samples with its next ping. Each agent thus
// has both directions of its paths, judges itself, and puts the result into its ping answer. A node that is watched by
// ping can't do that, so each agent judges it from its own samples and those in the ping answers.
//
// # The rule
//
// [Judge] is a pure function. It looks at the last ten minutes, and ignores paths with fewer than 30 samples.
//
//   - A link is blamed if one direction has lost at least 10 samples and 4 %, with 3 or more on three quarters of its
//     paths, and on two at least. That ends below 1.5 %.
//   - A path is blamed if it has had 10 lost samples for two minutes while neither end's link was blamed. That ends
//     at 2. A node with one path has no link to blame, and needs no wait.
//   - An agent reports another site if one direction of its paths there has lost at least 10 samples and 4 %, in the last
//     two or ten minutes, and some on most paths. That ends below 1.5 %. If most agents of a site agree, the line is blamed
//     in place of its paths and links (lines.go).
//
// The times are for the default of a background check every 5 s, and scale with that setting.
package loss
