//go:build system

package hostile

import (
	"crypto/ed25519"
	"crypto/rand"
	"crypto/rsa"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/asn1"
	"errors"
	"fmt"
	"math/big"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
	"are-we-alive/test/support/say"
	"are-we-alive/test/support/testaid"
)

// The most that a stranger's handshake may cost, in CPU time and bytes read. On a slow machine, the
// time limit is a multiple of a self-signed certificate's cost in the same run.
const (
	mostTime  = time.Millisecond
	mostTimes = 5
	mostRead  = 16 << 10
)

// cpuBudget is the processor time that a handshake may cost.
func cpuBudget(ordinary time.Duration) time.Duration { return max(mostTime, mostTimes*ordinary) }

// expensiveChain returns a 139 KB chain of 100 intermediates with 8192-bit RSA keys and the largest
// exponent, named like an agent's CA. Rejecting it by verifying signatures takes a quarter of a
// second.
func expensiveChain(t *testing.T) tls.Certificate {
	const intermediates, bytes = 100, 1024
	pub, priv, err := ed25519.GenerateKey(nil)
	testaid.NoError(t, err)
	any, err := rsa.GenerateKey(rand.Reader, 2048)
	testaid.NoError(t, err)
	ca := &x509.Certificate{
		SerialNumber: big.NewInt(1), Subject: pkix.Name{Organization: []string{"are-we-alive"},
			CommonName: "are-we-alive member CA"},
		NotBefore: time.Unix(0, 0), NotAfter: time.Now().AddDate(10, 0,
			0), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign,
	}
	leaf := &x509.Certificate{
		SerialNumber: big.NewInt(2), Subject: pkix.Name{CommonName: "x"}, NotBefore: ca.NotBefore, NotAfter: ca.NotAfter,
		ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth,
			x509.ExtKeyUsageServerAuth}, DNSNames: []string{"agent.awa.internal"},
	}
	der, err := x509.CreateCertificate(rand.Reader, leaf, ca, pub, any)
	testaid.NoError(t, err)
	// The signature must be as long as the keys, or it is rejected without any computation.
	var signed struct {
		TBS, Algorithm asn1.RawValue
		Signature      asn1.BitString
	}
	_, err = asn1.Unmarshal(der, &signed)
	testaid.NoError(t, err)
	junk := make([]byte, bytes)
	rand.Read(junk[1:])
	signed.Signature = asn1.BitString{Bytes: junk, BitLength: 8 * bytes}
	der, err = asn1.Marshal(signed)
	testaid.NoError(t, err)
	chain := [][]byte{der}
	for i := range intermediates {
		n := make([]byte, bytes) // a random modulus: the factors aren't needed
		rand.Read(n)
		n[0], n[bytes-1] = n[0]|0x80, n[bytes-1]|1
		ca.SerialNumber = big.NewInt(int64(100 + i))
		der, err := x509.CreateCertificate(rand.Reader, ca, ca, &rsa.PublicKey{N: new(big.Int).SetBytes(n), E: 1<<31 - 1},
			priv)
		testaid.NoError(t, err)
		chain = append(chain, der)
	}
	return tls.Certificate{Certificate: chain, PrivateKey: priv}
}

// selfSigned returns a stranger's self-signed certificate.
func selfSigned(t *testing.T) tls.Certificate {
	t.Helper()
	pub, priv, err := ed25519.GenerateKey(nil)
	testaid.NoError(t, err)
	leaf := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "x"},
		NotAfter: time.Now().AddDate(10, 0, 0)}
	der, err := x509.CreateCertificate(rand.Reader, leaf, leaf, pub, priv)
	testaid.NoError(t, err)
	return tls.Certificate{Certificate: [][]byte{der}, PrivateKey: priv}
}

// errLetIn means that an agent completed a stranger's handshake.
var errLetIn = errors.New("a stranger was let in")

// tryHandshake attempts a handshake with an agent. It returns nil if the agent refuses.
func tryHandshake(addr string, cert tls.Certificate, protocols ...string) error {
	raw, err := net.DialTimeout("tcp", addr, 10*time.Second)
	if err != nil {
		return err
	}
	defer raw.Close()
	return clientHandshake(raw, cert, protocols...)
}

func clientHandshake(raw net.Conn, cert tls.Certificate, protocols ...string) error {
	raw.SetDeadline(time.Now().Add(20 * time.Second))
	c := tls.Client(raw, &tls.Config{
		InsecureSkipVerify: true, MinVersion: tls.VersionTLS13, CurvePreferences: []tls.CurveID{tls.X25519},
		NextProtos:           append([]string{"http/1.1"}, protocols...),
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) { return &cert, nil },
	})
	if c.Handshake() == nil {
		if _, err := c.Read(make([]byte, 1)); err == nil {
			return errLetIn
		}
	}
	return nil
}

// keepChecking polls an agent with check_awa in the background. Every answer must be OK. The returned
// function stops the polling and returns the slowest check's time.
func keepChecking(t *testing.T, a *rig.Agent, keys string) (end func() time.Duration) {
	stop, dir := make(chan struct{}), t.TempDir()
	var asking sync.WaitGroup
	count, slowest := 0, time.Duration(0)
	asking.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(100 * time.Millisecond):
			}
			r := program.RunIn(t, dir, nil, "check_awa", "-H", a.Addr(), "-k", keys)
			count++
			slowest = max(slowest, r.Took)
			if r.Code != 0 {
				t.Errorf("check_awa ended with %d after %v: %s%s", r.Code, r.Took, r.Out, r.Errors)
			}
		}
	})
	return func() time.Duration {
		close(stop)
		asking.Wait()
		t.Logf("a live check_awa beside it: %d times, %v at most", count, slowest.Round(time.Millisecond))
		if count == 0 {
			t.Error("nobody asked")
		}
		return slowest
	}
}

// readSoFar is how many bytes an agent's process has read.
func readSoFar(t *testing.T, a *rig.Agent) int {
	t.Helper()
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", a.PID()))
	testaid.NoError(t, err)
	_, rest, _ := strings.Cut(string(text), "rchar: ")
	line, _, _ := strings.Cut(rest, "\n")
	n, err := strconv.Atoi(line)
	testaid.NoError(t, err)
	return n
}

// costPerHandshake returns an otherwise idle agent's average cost per handshake.
func costPerHandshake(t *testing.T, a *rig.Agent, times int, handshake func() error) (cpu time.Duration, read int) {
	t.Helper()
	time0, read0 := a.CPU(), readSoFar(t, a)
	for range times {
		testaid.NoError(t, handshake())
	}
	return (a.CPU() - time0) / time.Duration(times), (readSoFar(t, a) - read0) / times
}

// A stranger's certificate is refused before any expensive computation.
func TestTLS_strangerCosts(t *testing.T) {
	keys := program.NewKey(t)
	a := startAlone(t, keys)
	plain, chain := selfSigned(t), expensiveChain(t)
	costPerHandshake(t, a, 20, func() error { return tryHandshake(a.Addr(), plain) }) // to warm up
	yard, read := costPerHandshake(t, a, 100, func() error { return tryHandshake(a.Addr(), plain) })
	t.Logf("an ordinary stranger costs %v and %d bytes read", yard, read)
	for name, handshake := range map[string]func() error{
		"100 RSA-8192 intermediates": func() error { return tryHandshake(a.Addr(), chain) },
		"3 of them": func() error {
			return tryHandshake(a.Addr(), tls.Certificate{Certificate: chain.Certificate[:4], PrivateKey: chain.PrivateKey})
		},
		"100 copies of a leaf": func() error {
			return tryHandshake(a.Addr(), tls.Certificate{Certificate: slices.Repeat(plain.Certificate, 100),
				PrivateKey: plain.PrivateKey})
		},
		"a hello of 30 KB": func() error { return tryHandshake(a.Addr(), plain, slices.Repeat([]string{"x"}, 15000)...) },
	} {
		t.Run(name, func(t *testing.T) {
			cpu, read := costPerHandshake(t, a, 30, handshake)
			t.Logf("it costs %v and %d bytes read", cpu, read)
			if cpu > cpuBudget(yard) || read > mostRead {
				t.Errorf("a handshake costs %v of processor time and %d bytes read, allowed are %v and %d; an ordinary "+
					"stranger costs %v", cpu, read, cpuBudget(yard), mostRead, yard)
			}
		})
	}
}

// 300 strangers present that chain at once, three times in three seconds. The agent keeps
// answering, and the others see it as alive.
func TestTLS_manyStrangers(t *testing.T) {
	const many, rounds, mostMemory = 300, 3, 64 << 20
	keys := program.NewKey(t)
	all := rig.NewHealthyCluster(t, keys, 2).Agents
	chain := expensiveChain(t)
	before := all[0].RSS()
	all[0].ResetPeak()
	asked := keepChecking(t, all[0], keys)
	seen := keepChecking(t, all[1], keys)
	yard := keepChecking(t, startAlone(t, keys), keys)
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	cpu := all[0].CPU()
	var letIn atomic.Int64
	for range rounds {
		var strangers sync.WaitGroup
		for i := range many {
			strangers.Go(func() {
				raw, err := net.DialTimeout("tcp", all[0].Addr(), 10*time.Second)
				if err != nil {
					return // also a refusal
				}
				defer raw.Close()
				// Stagger the strangers, so that they overlap but this process doesn't take all cores.
				<-time.After(time.Duration(i) * 2 * time.Millisecond)
				if clientHandshake(raw, chain) != nil {
					letIn.Add(1)
				}
			})
		}
		strangers.Wait() // the agent turns away any more at once
		<-tick.C
	}
	<-tick.C // allow for the work after the last byte
	cpu = all[0].CPU() - cpu
	// On a slow machine, check_awa is slow even against an undisturbed agent.
	most := max(time.Second, 3*yard())
	for name, slowest := range map[string]time.Duration{"the agent": asked(), "another one": seen()} {
		if slowest > most {
			t.Errorf("check_awa at %s took %v, at most %v are allowed", name, slowest, most)
		}
	}
	grown := all[0].PeakRSS() - before
	t.Logf("%d handshakes cost %v of processor time, and %d KiB of memory at most", many*rounds, cpu, grown>>10)
	if letIn.Load() > 0 || grown > mostMemory {
		t.Errorf("%d were let in; the memory grew by %d KiB, allowed are %d", letIn.Load(), grown>>10, mostMemory>>10)
	}
}

// A foreign TLS server answers at a node's address. Its certificate costs each sweep no more than
// any stranger's, and the node is a mismatch.
func TestTLS_strangeServer(t *testing.T) {
	keys := program.NewKey(t)
	a := startAlone(t, keys)
	shown, count := strangeServer(t)
	plain, chain := selfSigned(t), expensiveChain(t)
	_, port, _ := net.SplitHostPort(shown.addr)
	command(t, a, keys, "node", "add", "ghost", "127.0.0.1", port)
	// cost returns the agent's CPU time per connection, including its work between connections.
	cost := func(cert tls.Certificate, visits int64) time.Duration {
		shown.cert.Store(&cert)
		wait := func(n int64) {
			t.Helper()
			from := count.Load()
			testaid.Await(t, 30*time.Second, func() error {
				if got := count.Load() - from; got < n {
					return fmt.Errorf("%d visits", got)
				}
				return nil
			})
		}
		wait(2)
		cpu, from := a.CPU(), count.Load()
		wait(visits)
		return (a.CPU() - cpu) / time.Duration(count.Load()-from)
	}
	yard := cost(plain, 10)
	got := cost(chain, 10)
	t.Logf("an ordinary server costs %v for each visit with all else, this one %v", yard, got)
	if got > yard+cpuBudget(0)+mostTimes*yard/2 {
		t.Errorf("a visit costs %v of processor time, and to an ordinary server %v", got, yard)
	}
	r := a.Check(keys)
	if r.Code != 2 || !strings.Contains(r.Out, say.Mismatch("ghost")+": ") {
		t.Errorf("check_awa: exit code %d, %s%s; want 2 and that ghost is not answering as expected",
			r.Code, r.Out, r.Errors)
	}
}

// strange is a TLS server that presents an arbitrary certificate.
type strange struct {
	addr string
	cert atomic.Pointer[tls.Certificate]
}

// strangeServer serves until the test ends. count is the number of connections.
func strangeServer(t *testing.T) (s *strange, count *atomic.Int64) {
	t.Helper()
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	testaid.NoError(t, err)
	s, count = &strange{addr: ln.Addr().String()}, &atomic.Int64{}
	first := selfSigned(t)
	s.cert.Store(&first)
	config := &tls.Config{MinVersion: tls.VersionTLS13, NextProtos: []string{"http/1.1"},
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return s.cert.Load(), nil
		}}
	var serving sync.WaitGroup
	serving.Go(func() {
		for {
			c, err := ln.Accept()
			if err != nil {
				return
			}
			count.Add(1)
			serving.Go(func() {
				defer c.Close()
				c.SetDeadline(time.Now().Add(5 * time.Second))
				tls.Server(c, config).Read(make([]byte, 1))
			})
		}
	})
	t.Cleanup(func() { ln.Close(); serving.Wait() })
	return s, count
}
