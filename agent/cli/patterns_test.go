package cli

import "testing"

func TestNodeList_patterns(t *testing.T) {
	k := newListKeeper(t)
	k.save("list", "db1 db2 db3")
	k.run(importing + "list")
	k.run("node list --exclude DB[12]", "!db1 ", "!db2 ", "db3 ", "!Warning")
	k.run("node list --exclude db1,db3", "!db1 ", "db2 ", "!db3 ", "!Warning")
	k.run("node list --exclude db[^1]", "db1 ", "!db2 ", "!db3 ", "!Warning")
	k.run("node list --exclude db[!1]", "db1 ", "!db2 ", "!db3 ", `Warning: in --exclude, .* write 'db\[\^1\]'`)
	k.run("node list --exclude db{2,3} --exclude db1", "!db1 ", "db2 ", "db3 ", `--exclude is ignored: "db{2"`)
	k.run("node list -o icinga2 --existing 'db*'", `object Host "db1"`, `--existing is ignored: "'db\*'"`)
	k.run("node list -o icinga2 --existing db[!1]", `object Host "db1"`, `!object Host "db2"`, "Warning: in --existing")
	k.refuses("node list --exclude db[1", `"db[1" is not a pattern for names`)
	k.refuses("node list -o nagios --existing db[1", `"db[1" is not a pattern for names`)
}
