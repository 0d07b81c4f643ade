// Package delivery gets one text to the service of one notify URL. This package is for the agent only.
//
// It owns the URLs, their secrets and the protocols. It leaves what is sent, when and how often to package notify.
//
// # The rule
//
// A text is sent when the service has said so. Only a URL that can't work is refused. A part that can't be used is
// ignored, and URL.Ignored names it.
//
// # HTTP services
//
// The library reads a URL (library.go), and a builder from the table in services.go turns it and the text into requests,
// without using the network. Check stops there. Send has one transport carry each request (transport.go), and judges the
// answer (answer.go).
//
// # What leaves the server
//
// Names and causes may be untrusted, so markup and @-mentions are neutralized first. A URL's secrets go only to its
// service, and are removed from errors. An error's text has none of a service's own words, because the status page shows
// it. Detailed adds them.
package delivery
