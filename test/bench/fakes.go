package main

import (
	"context"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/gob"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strconv"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/goccy/go-json"
	"github.com/valyala/fasthttp"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/delta"
	"are-we-alive/test/support/testaid"
)

// envFakes is set for a copy of this program that plays the nodes of a long list. They need a process of their own,
// because the connections of two agents to 10,000 nodes each exceed a common open-file limit.
const envFakes = "AWA_BENCH_FAKES"

// fakes is a process that answers pings for all nodes of a long list, each at its own loopback address. It never
// closes an idle connection.
type fakes struct {
	port    awa.Port
	cmd     *exec.Cmd
	stdin   io.WriteCloser
	answers *gob.Decoder
}

// identity is a node's certificate and its private key.
type identity struct {
	Certificate []byte
	Key         ed25519.PrivateKey
}

// startFakes starts the process. identities are indexed like the nodes. Without any, the nodes don't use TLS.
func startFakes(identities []identity) (*fakes, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	f := &fakes{cmd: exec.Command(self)}
	f.cmd.Env = append(os.Environ(), envFakes+"=1", "GOGC=400")
	f.cmd.Stderr = os.Stderr
	f.stdin, err = f.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	stdout, err := f.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	f.answers = gob.NewDecoder(stdout)
	if err := f.cmd.Start(); err != nil {
		return nil, err
	}
	err = gob.NewEncoder(f.stdin).Encode(identities)
	if err == nil {
		err = f.answers.Decode(&f.port)
	}
	if err != nil {
		return nil, errors.Join(fmt.Errorf("start the fake nodes: %w", err), f.stop())
	}
	return f, nil
}

// accepted returns the number of connections that were opened so far.
func (f *fakes) accepted() (n int, err error) {
	if _, err := f.stdin.Write([]byte{'?'}); err != nil {
		return 0, err
	}
	err = f.answers.Decode(&n)
	return n, err
}

func (f *fakes) stop() error {
	f.stdin.Close()
	return f.cmd.Wait()
}

// playFakes is the other side of fakes. It reads the identities and writes its port. Then it answers each byte with the
// number of connections, until stdin ends.
func playFakes(stdin io.Reader, stdout io.Writer) error {
	var identities []identity
	if err := gob.NewDecoder(stdin).Decode(&identities); err != nil {
		return err
	}
	ln, err := listenOnLoopback()
	if err != nil {
		return err
	}
	defer ln.Close()
	port := portOf(ln)
	if len(identities) > 0 {
		ln = fakeListener{ln, fakeTLS(identities)}
	}
	var accepted atomic.Int64
	started := time.Now()
	rows := sync.OnceValue(fakeRows)
	server := &fasthttp.Server{
		Handler: func(ctx *fasthttp.RequestCtx) {
			if string(ctx.Path()) == "/v1/mesh/rows" {
				answerWithRow(ctx, rows())
				return
			}
			answerAsNode(ctx, started)
		},
		NoDefaultServerHeader: true,
		Logger:                silentLogger{},
		ConnState: func(_ net.Conn, state fasthttp.ConnState) {
			if state == fasthttp.StateNew {
				accepted.Add(1)
			}
		},
	}
	go server.Serve(ln) // until it is closed
	answers := gob.NewEncoder(stdout)
	err = answers.Encode(port)
	for err == nil {
		if _, err := stdin.Read(make([]byte, 1)); err != nil {
			return nil // the benchmark is done with these nodes
		}
		err = answers.Encode(accepted.Load())
	}
	return err
}

// silentLogger drops fasthttp's reports of the handshakes that an agent gives up.
type silentLogger struct{}

func (silentLogger) Printf(string, ...any) {}

// listenOnLoopback listens on one port of all loopback addresses.
func listenOnLoopback() (net.Listener, error) {
	cfg := net.ListenConfig{Control: func(_, _ string, raw syscall.RawConn) error {
		var err error
		failed := raw.Control(func(fd uintptr) { err = testaid.OnLoopback(int(fd)) })
		return errors.Join(failed, err)
	}}
	return cfg.Listen(context.Background(), "tcp4", "0.0.0.0:0")
}

// fakeTLS returns a configuration that costs the calling agent as much as a real node does. The nodes skip the
// verification of its certificate, because they share its processors.
func fakeTLS(identities []identity) *tls.Config {
	return &tls.Config{
		MinVersion:             tls.VersionTLS13,
		NextProtos:             []string{delta.Protocol, "http/1.1"},
		SessionTicketsDisabled: true,
		ClientAuth:             tls.RequireAnyClientCert,
		GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
			own := identities[calledNode(hello.Conn.LocalAddr())]
			return &tls.Certificate{Certificate: [][]byte{own.Certificate}, PrivateKey: own.Key}, nil
		},
	}
}

// fakeListener accepts TLS connections, with package delta if the caller asks for it.
type fakeListener struct {
	net.Listener
	config *tls.Config
}

func (l fakeListener) Accept() (net.Conn, error) {
	below, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	conn := tls.Server(below, l.config)
	return &fakeConn{conn, sync.OnceValue(func() io.ReadWriter {
		if conn.Handshake() == nil && conn.ConnectionState().NegotiatedProtocol == delta.Protocol {
			return delta.New(conn)
		}
		return conn
	})}, nil
}

type fakeConn struct {
	net.Conn
	stream func() io.ReadWriter
}

func (c fakeConn) Read(p []byte) (int, error)  { return c.stream().Read(p) }
func (c fakeConn) Write(p []byte) (int, error) { return c.stream().Write(p) }

// calledNode returns the index of the node that a connection is for.
func calledNode(local net.Addr) int { return indexOf(local.(*net.TCPAddr).AddrPort().Addr()) }

// answerAsNode answers a ping with all the fields that a healthy agent sends. The node has the same list as its caller.
func answerAsNode(ctx *fasthttp.RequestCtx, started time.Time) {
	if string(ctx.Path()) != "/ping" {
		ctx.NotFound()
		return
	}
	i := calledNode(ctx.LocalAddr())
	self := fakeSelf(i, started)
	header := ctx.Request.Header.Peek
	// A header that is missing leaves its field zero.
	self.Cluster = string(header("Awa-Cluster"))
	self.History, _ = awa.ParseHistory(string(header("Awa-History")))
	self.State, _ = strconv.ParseUint(string(header("Awa-State")), 10, 64)
	self.Digest, _ = awa.ParseDigest(string(header("Awa-Digest")))
	if i <= fakeVoters {
		self.LogIndex = self.State
		self.LogTerm = 1
	}
	// An agent without a vote sends the voters only to a caller that doesn't say which ones it knows.
	if i <= fakeVoters || len(header("Awa-Voters")) == 0 {
		self.Voters = &awa.VoterSet{Index: 1, Term: 1}
		for voter := 1; voter <= fakeVoters; voter++ {
			self.Voters.UIDs = append(self.Voters.UIDs, uidOf(voter))
		}
	}
	body := struct {
		Status *awa.Self `json:"status"`
	}{&self}
	ctx.SetContentType("application/json")
	if err := json.NewEncoder(ctx).Encode(body); err != nil {
		ctx.Error(err.Error(), fasthttp.StatusInternalServerError)
	}
}

// fakeVoters is the number of fake nodes that claim to vote. They come first, and the first one leads.
const fakeVoters = 5

// fakeSelf returns what node i says about itself, apart from its list.
func fakeSelf(i int, started time.Time) awa.Self {
	now := time.Now()
	uid := uidOf(i)
	return awa.Self{
		MacAddr:  "02:00:00:00:00:01",
		Time:     now.Unix(),
		TimeMS:   now.UnixMilli(),
		Name:     nameOf(i),
		UID:      uid,
		Kinds:    awa.LaterKinds(),
		Instance: uid[:16],
		Started:  started.Add(-time.Hour).Unix(),
		Booted:   started.Add(-2 * time.Hour).Unix(),
		Boot:     uid[16:],
		Leader:   uidOf(1),
		Led:      uint64((time.Hour + now.Sub(started)).Seconds()),
		Version:  awa.Version,
		Sees:     []uint64{},
		Loss:     &awa.Loss{},
	}
}
