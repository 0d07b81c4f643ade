package channels

import (
	"context"
	"maps"
	"os"
	"slices"
	"strings"

	"are-we-alive/agent/admin/system"
	"are-we-alive/agent/notify/delivery"
	"are-we-alive/pkg/api"
	"are-we-alive/pkg/words"
)

// environmentFile has the service's variables; see awa-agent.service.
const environmentFile = "/etc/are-we-alive/environment"

// Lack is what the agent lacks in comparison with this shell.
type Lack struct {
	Text, Remedy string   // sentences without a full stop
	Commands     []string // for the remedy, ready to paste
}

// comparison returns the text that this shell sends after the agent has failed. It must not say that all is well.
func comparison(agent string) delivery.Text {
	return delivery.Text{Title: "The agent of " + agent + " failed a test of notifications",
		Body: "This URL works from a shell on " + agent + ", but not from its agent. The command's output says what to do."}
}

// findLack repeats a test that the agent has failed from this shell. If the shell does better, it returns what the agent
// lacks, with the remedy.
func (s Server) findLack(ctx context.Context, url delivery.URL, sent Sent, fromShell func() api.ChannelResult) *Lack {
	if sent.Error == "" || sent.Obstacle != "" || sent.IsBusy {
		return nil
	}
	shell := fromShell()
	variables := url.Environment()
	maps.DeleteFunc(variables, func(name, hash string) bool { return sent.Environment[name] == hash })
	names := slices.Sorted(maps.Keys(variables))
	lack := &Lack{Text: "It works from this shell, but not from the agent of " + s.Name}
	switch {
	case shell.Error == "":
	case shell.Error == sent.Error || len(names) == 0:
		return nil
	default:
		lack.Text = "This shell fails differently (" + shell.Error + ") from the agent of " + s.Name
	}
	certificates := os.Getenv(delivery.CertFileVariable)
	switch {
	case url.Environment()[delivery.CertFileVariable] != "" && !s.UserCanRead(ctx, certificates):
		lack.Text += ", whose user " + s.User + " can't read " + certificates + " (" + delivery.CertFileVariable + ")"
		lack.Remedy = "Copy that file to where all users can read it, set the variable to the copy, and try again"
	case slices.ContainsFunc(names, func(name string) bool { return sent.Environment[name] != "" }):
		lack.Text += ", which has another value of " + words.Series(names, "or")
		lack.Remedy = "Correct the agent's variables, which the service reads from " + environmentFile + ", and restart it"
		lack.Commands = s.restartCommands()
	case len(names) > 0:
		lack.Text += ", which lacks this shell's " + words.Series(names, "and")
		lack.Remedy, lack.Commands = s.passVariables(names)
	default:
		lack.Remedy = "If you have added a CA or changed the agent's variables, restart it. Otherwise check its proxy, " +
			"and whether a firewall or a sandbox stops its user " + s.User
		lack.Commands = s.restartCommands()
	}
	return lack
}

// passVariables returns the remedy that gives the agent these variables of this shell. It doesn't print their values,
// because the address of a proxy can have a password.
func (s Server) passVariables(names []string) (remedy string, commands []string) {
	var kinds, patterns []string
	if slices.ContainsFunc(names, func(name string) bool { return strings.HasSuffix(name, "_PROXY") }) {
		kinds = append(kinds, "proxy")
		patterns = append(patterns, "-e _proxy=") // with NO_PROXY
	}
	if slices.Contains(names, delivery.CertFileVariable) || slices.Contains(names, delivery.CertDirVariable) {
		kinds = append(kinds, "certificates")
		patterns = append(patterns, "-e ^SSL_CERT_")
	}
	what := words.Series(kinds, "and")
	if !s.IsService {
		return "Restart the agent with this shell's " + what + ", and try again", s.restartCommands()
	}
	save := "(umask 077; env | grep -i " + strings.Join(patterns, " ") + " >>" + environmentFile + ")"
	remedy = "Run this as root to give the service the " + what + ". Then try again, and check all channels with " +
		"awa-agent notify test"
	return remedy, []string{save + " && " + restartService}
}

const restartService = "systemctl restart awa-agent"

// restartCommands returns the command that restarts the agent, if that is known.
func (s Server) restartCommands() []string {
	switch {
	case s.Here:
		return []string{system.HereCommand(system.Restart)}
	case s.IsService:
		return []string{restartService}
	}
	return nil
}
