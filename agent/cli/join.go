package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/alecthomas/kong"
	"golang.org/x/term"

	"are-we-alive/agent/admin/doctor"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/pkg/trust"
)

// joinCmd is awa-agent join.
type joinCmd struct {
	Host   string   `arg:"" placeholder:"HOST[:PORT]" help:"A server of the cluster whose agent runs."`
	Token  []string `arg:"" optional:"" help:"The token that awa-agent init prints; - reads it from standard input."`
	MyHost string   `placeholder:"HOST" help:"${help_set_my_host}"`
}

// Help returns the long description for --help.
func (c *joinCmd) Help() string {
	return "Run it as root on every server but the first, as awa-agent init has printed it there; awa-agent init " +
		"--show-join prints it again. It writes the cluster key and the configuration, and starts the service. Whatever is " +
		"there already stays.\n\nThe token contains the cluster key. With - instead of it, this command asks for the token, or " +
		"reads it from a pipe, which keeps it out of the process list, the shell's history and the log of sudo."
}

// BeforeApply fails with a usage hint if there are no positional arguments.
func (c *joinCmd) BeforeApply(line *kong.Context) error {
	if slices.ContainsFunc(line.Path, func(p *kong.Path) bool { return p.Positional != nil }) {
		return nil
	}
	return errors.New("type the line awa-agent join HOST TOKEN that awa-agent init --show-join prints on the first server")
}

// Run joins this server to a cluster.
func (c *joinCmd) Run(ctx context.Context, std streams) error { return c.run(ctx, std, thisServer()) }

func (c *joinCmd) run(ctx context.Context, std streams, s *setup) error {
	addr, keys, err := c.parse(ctx, std, s.root)
	if err != nil {
		return usageError{err}
	}
	if err := s.read(c.MyHost); err != nil {
		return usageError{err}
	}
	if s.keys != nil && !slices.ContainsFunc(s.keys, keys[0].Equal) {
		return fmt.Errorf("%s belongs to another cluster: its key is %s, the token's is %s. %s", s.host, s.keys[0].ID(),
			keys[0].ID(), s.leaving())
	}
	own, err := s.cluster(ctx)
	if err != nil {
		return err
	}
	there, err := s.clusterAt(ctx, keys, addr, c.Host)
	switch isMember := own != "" && s.keys != nil; {
	case err != nil && !isMember: // a member can continue while the other agent is down
		return err
	case err == nil && own != "" && own != there:
		return fmt.Errorf("%s has a node list of another cluster than %s. %s", s.host, c.Host, s.leaving())
	case err != nil:
		addr = s.own
	}
	if own == "" {
		s.wanted = append(s.wanted, setting{"join", "[" + strconv.Quote(c.Host) + "]"})
	}
	changed, err := s.write(std.out, keys)
	if err != nil {
		return err
	}
	return s.bringUp(ctx, std, changed, addr, "")
}

// parse returns the address to join and the token's keys. Its errors never quote the token.
func (c *joinCmd) parse(ctx context.Context, std streams, root bool) (addr string, keys []trust.Key, err error) {
	if strings.HasPrefix(c.Host, tokenPrefix) && len(c.Host) > minToken { // never send a token to a name server
		return "", nil, errors.New("the server is missing before the token: use awa-agent join HOST TOKEN")
	}
	if strings.ContainsAny(c.Host, ", \t") { // a list, as "join" in the configuration allows
		return "", nil, errors.New("name one server of the cluster: it knows the others")
	}
	host, port, err := awa.ParseAddr(c.Host, awa.DefaultPort)
	if err != nil {
		return "", nil, err
	}
	if !root { // suggest "-", because sudo logs all arguments
		return "", nil, fmt.Errorf("awa-agent join needs root: run this and enter the token: sudo awa-agent join %s -", c.Host)
	}
	text := strings.Join(c.Token, " ")
	if text == "-" {
		if text, err = readToken(ctx, std); err != nil {
			return "", nil, fmt.Errorf("the token can't be read from standard input: %w", err)
		}
	}
	if keys = parseToken(text); keys == nil {
		what := "isn't whole"
		if text == "" {
			what = "is missing"
		}
		return "", nil, fmt.Errorf("the token %s: copy the line again that %s prints with awa-agent init --show-join", what,
			c.Host)
	}
	return awa.Addr(host, port), keys, nil
}

// readToken prompts for the token without echo if stdin is a terminal. Otherwise it reads up to maxToken bytes.
func readToken(ctx context.Context, std streams) (string, error) {
	in, ok := std.in.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		b, err := io.ReadAll(io.LimitReader(std.in, maxToken))
		return string(b), err
	}
	before, err := term.GetState(int(in.Fd()))
	if err != nil {
		return "", err
	}
	// A signal ends the process during the read, so turn echo back on first.
	defer context.AfterFunc(ctx, func() { term.Restore(int(in.Fd()), before) })()
	fmt.Fprint(std.err, "Token: ")
	b, err := term.ReadPassword(int(in.Fd()))
	fmt.Fprintln(std.err)
	return string(b), err
}

// contactTimeout is how long the server to join at may take to answer.
const contactTimeout = 5 * time.Second

// clusterAt returns the cluster id of the agent at addr. host is the agent's name in errors.
func (s *setup) clusterAt(ctx context.Context, keys []trust.Key, addr, host string) (string, error) {
	self, err := pingOnce(ctx, keys, addr, contactTimeout)
	switch {
	case awa.CauseOf(err) == awa.CauseOtherKey:
		return "", fmt.Errorf("the token doesn't match the cluster of %s: on %[1]s, run awa-agent init --show-join", host)
	case err != nil:
		return "", s.unreached(addr, err)
	case self.Cluster == "":
		return "", fmt.Errorf("%s has no node list yet: on %[1]s, run awa-agent init", host)
	}
	return self.Cluster, nil
}

// unreached returns the diagnosis of a failed ping of the agent at addr, as an error.
func (s *setup) unreached(addr string, err error) error {
	host, port, _ := awa.ParseAddr(addr, awa.DefaultPort) // parse has checked it
	st := awa.ClusterStatus{
		Agent:    s.host,
		Answered: true, // somebody is logged in to this server, so it is not cut off
		Nodes:    []awa.NodeStatus{doctor.FailedContact(awa.Node{Name: host, Host: host, Port: port}, err)},
	}
	f := diagnosis.Diagnose(st, time.Now())[0]
	return fmt.Errorf("%s (%w). %s", f.Line(), err, f.Advice())
}
