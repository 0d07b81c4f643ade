//go:build system

package packages

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// TestRelease_repositories builds and signs the repositories of docs/dev/releases.md, and verifies them
// with apt and rpm.
func TestRelease_repositories(t *testing.T) {
	testaid.ReleaseOnly(t)
	dir := t.TempDir()
	t.Setenv("GNUPGHOME", filepath.Join(dir, "gnupg"))
	t.Setenv("HOME", dir)
	testaid.NoError(t, os.Mkdir(os.Getenv("GNUPGHOME"), 0o700))
	const who = "site@example.org"
	must(t, "gpg", "--batch", "--quiet", "--passphrase", "", "--quick-generate-key", who, "rsa3072", "sign", "never")
	t.Cleanup(func() { must(t, "gpgconf", "--kill", "gpg-agent") })
	must(t, "sh", "-c", `gpg --armor --export >"$0"`, filepath.Join(dir, "site.asc"))
	must(t, "sh", "-c", `printf '%%_gpg_name %s\n%%__gpg /usr/bin/gpg\n' "$1" >"$0/.rpmmacros"
		mkdir -p "$0/srv/awa-dnf"; ln -s "$2" "$0/dist"`, dir, who, theStage.first)
	blocks := codeOf(t, "docs/dev/releases.md", "A repository of your own")
	if len(blocks) != 3 {
		t.Fatalf("there are %d blocks, and the third one is a file", len(blocks))
	}
	for _, block := range blocks[:2] {
		block = strings.NewReplacer("/srv/", dir+"/srv/", "SignWith: KEY", "SignWith: "+who,
			"gpg --armor", "gpg --batch --armor").Replace(block)
		must(t, "sh", "-ec", "cd "+dir+"\n"+block)
	}

	// As apt and dnf would.
	apt := filepath.Join(dir, "srv/awa-apt")
	must(t, "gpg", "--batch", "--verify", filepath.Join(apt, "dists/stable/InRelease"))
	list := must(t, "reprepro", "-b", apt, "list", "stable")
	wantText(t, "reprepro list", list, "|amd64: are-we-alive ", "|arm64: are-we-alive ", "|armhf: are-we-alive ")
	dnf := filepath.Join(dir, "srv/awa-dnf")
	index := filepath.Join(dnf, "repodata/repomd.xml")
	must(t, "gpg", "--batch", "--verify", index+".asc", index)
	must(t, "rpmkeys", "--dbpath", filepath.Join(dir, "rpmdb"), "--import", filepath.Join(dir, "site.asc"))
	packages, err := filepath.Glob(filepath.Join(dnf, "*.rpm"))
	if err != nil || len(packages) != 2 {
		t.Fatalf("the packages are %v (%v)", packages, err)
	}
	for _, p := range packages {
		wantText(t, "rpmkeys", must(t, "rpmkeys", "--dbpath", filepath.Join(dir, "rpmdb"), "--checksig", p), "signatures OK")
	}
}
