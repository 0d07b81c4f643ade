package documents

import (
	"os/exec"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/diagnosis"
	"are-we-alive/test/support/program"
	"are-we-alive/test/support/rig"
)

// TestDocuments_noCommitHashes keeps commit hashes, which mean nothing to a user, out of the documents and man pages.
// Only the developers' table of released builds names them.
func TestDocuments_noCommitHashes(t *testing.T) {
	t.Parallel()
	// Git abbreviates a hash to 7 to 12 digits. The ids in examples are longer.
	hash := regexp.MustCompile(`\b(?:[0-9a-f]{7,12}|[0-9a-f]{40})\b`)
	releasedBuilds := regexp.MustCompile(`(?s)\n## Released builds\n.*?\n## `)
	codeBlock := regexp.MustCompile("(?s)```.*?```|\\.Bd -literal.*?\\.Ed")
	for _, file := range rig.Tracked(t) {
		if path.Ext(file) != ".md" && path.Dir(file) != "packaging/man" {
			continue
		}
		text := codeBlock.ReplaceAllString(rig.FileText(t, "../../"+file), "")
		if file == "docs/dev/releases.md" {
			text = releasedBuilds.ReplaceAllString(text, "")
		}
		for _, word := range hash.FindAllString(text, -1) {
			if strings.ContainsAny(word, "abcdef") { // not a number
				t.Errorf("%s names the commit %s: name a version", file, word)
			}
		}
	}
}

// TestDocuments_causes checks that docs/reference/causes.md has a row for every cause of the diagnosis, and for no
// other. Health codes have their own sections.
func TestDocuments_causes(t *testing.T) {
	t.Parallel()
	known := diagnosis.Causes()
	explained := map[diagnosis.Cause]bool{}
	row := regexp.MustCompile(`(?m)^\| .+ \| .+\. \| (.+) \|$`) // a message, a sentence, and causes
	for _, found := range row.FindAllStringSubmatch(rig.FileText(t, "../../docs/reference/causes.md"), -1) {
		for name := range strings.SplitSeq(found[1], ", ") {
			cause := diagnosis.Cause(strings.Trim(name, "`"))
			explained[cause] = true
			if !slices.Contains(known, cause) {
				t.Errorf("the diagnosis has no cause %s", cause)
			}
		}
	}
	for _, cause := range known {
		if !explained[cause] && !slices.Contains(awa.HealthCodes(), awa.HealthCode(cause)) {
			t.Errorf("docs/reference/causes.md has no row for the cause %s", cause)
		}
	}
}

// TestDocuments_cron runs the cron line of docs/daily-use.md as cron would: in sh, with a short PATH and no terminal.
func TestDocuments_cron(t *testing.T) {
	t.Parallel()
	line := rig.Documents(t)["docs/daily-use.md"].CodeOf("Recurring maintenance")[0]
	// Cron would end the command at a %.
	entry := regexp.MustCompile(`^(?:[\d*]+ ){5}root /usr/bin/awa-agent ([^%\n]+)\n$`).FindStringSubmatch(line)
	if entry == nil {
		t.Fatalf("%q is not a line for /etc/cron.d with a full path and without %%", line)
	}
	a := rig.NewCluster(t, 1).Agents[0]
	a.MustRun("node add db1 127.0.0.2 --label role=database")
	a.MustRun("node add db2 127.0.0.3 --label role=database")
	a.AwaitOutput("check_awa", "AWA CRITICAL")

	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", `"$0" `+entry[1], program.Path("awa-agent"))
	cmd.Dir = t.TempDir()
	cmd.Env = []string{"PATH=/usr/bin:/bin", "HOME=" + cmd.Dir, "AWA_AGENT=" + a.Addr(), "AWA_KEY_FILE=" + a.Key}
	if out, err := cmd.CombinedOutput(); err != nil || len(out) > 0 { // cron mails any output
		t.Fatalf("%v: %v, want success without output\n%s", cmd, err, out)
	}
	a.WantOutput("check_awa", "AWA OK", "maintenance=2;")
	a.MustRun("node list", "weekly backup")
}
