package setup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"strconv"

	"are-we-alive/agent/admin/nodeedit"
	"are-we-alive/pkg/awa"
	"are-we-alive/pkg/conf"
)

// SetName makes Init and Join write my_name, unless name is "".
func (s *Server) SetName(name string) error {
	if name == "" {
		return nil
	}
	if err := awa.CheckName(name); err != nil {
		return fmt.Errorf("--my-name: %w", err)
	}
	s.name = name
	old := s.file.Text("my_name")
	hostName, _ := s.Hostname() // without it, every name is new
	switch {
	case old == name:
		return nil
	case !s.maySet("my_name"):
		return fmt.Errorf("%s has a different my_name, %s: change it there", s.ConfigFile, old)
	}
	s.isRenamed = name != cmp.Or(old, hostName)
	s.set(setting{"my_name", strconv.Quote(name)})
	return nil
}

// nodeName returns the name under which the agent lists itself.
func (s *Server) nodeName() string {
	hostName, _ := s.Hostname() // without it, no node matches
	return cmp.Or(s.name, s.file.Text("my_name"), hostName)
}

// renameNode renames a member's node if --my-name gives it a new name, because an agent never renames its node.
func (c *chooser) renameNode(ctx context.Context) error {
	if !c.isRenamed || c.old.ID == 0 || c.old.Name == c.name {
		return nil
	}
	fields := map[string]any{"id": c.old.ID, "name": c.name, "host": c.old.Host, "port": c.old.Port}
	edit, err := nodeedit.Parse(awa.Update, fields, c.old.Changed)
	if err == nil {
		_, _, err = c.client.Edit(ctx, c.contact.addr(), edit.Edit(), 0)
	}
	if err != nil {
		return fmt.Errorf("rename the node %s: %w", c.old.Name, err)
	}
	return c.Printf(c.Out, "Renamed the node %s to %s\n", c.old.Name, c.name)
}

// SetLabels makes Init and Join write the labels, if there are any. Labels with other keys stay, because devices may be
// watched through them.
func (s *Server) SetLabels(labels map[string]string) error {
	if len(labels) == 0 {
		return nil
	}
	if err := awa.CheckLabels(labels); err != nil {
		return fmt.Errorf("--label: %w", err)
	}
	s.labels = labels
	all := s.configuredLabels()
	switch {
	case awa.Node{Labels: all}.HasLabels(labels):
		return nil
	case !s.maySet("labels"):
		return fmt.Errorf("%s has different labels: change them there", s.ConfigFile)
	}
	maps.Copy(all, labels)
	text, err := json.Marshal(all)
	s.set(setting{"labels", string(text)})
	return err
}

// configuredLabels returns the labels of the configuration, in a map that is not nil.
func (s *Server) configuredLabels() map[string]string {
	var labels map[string]string
	_, fields, err := conf.ReadAgent(s.ConfigFile)
	if err != nil || json.Unmarshal(fields["labels"], &labels) != nil || labels == nil {
		return map[string]string{}
	}
	return labels
}
