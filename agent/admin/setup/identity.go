package setup

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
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
	switch old := s.file.Text("my_name"); {
	case old == name:
		return nil
	case !s.maySet("my_name"):
		return fmt.Errorf("%s has a different my_name, %s: change it there", s.ConfigFile, old)
	}
	s.isRenamed = s.file.Has("my_name")
	s.set(setting{"my_name", strconv.Quote(name)})
	return nil
}

// nodeName returns the name under which the agent lists itself.
func (s *Server) nodeName() string {
	hostName, _ := s.Hostname() // without it, no node matches
	return cmp.Or(s.name, s.file.Text("my_name"), hostName)
}

// renameNode renames a member's node if --my-name corrects my_name, because an agent never renames its node.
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

// SetLabels makes Init and Join write the labels, if there are any.
func (s *Server) SetLabels(labels map[string]string) error {
	if len(labels) == 0 {
		return nil
	}
	if err := awa.CheckLabels(labels); err != nil {
		return fmt.Errorf("--label: %w", err)
	}
	s.labels = labels
	switch {
	case s.hasLabels(labels):
		return nil
	case !s.maySet("labels"):
		return fmt.Errorf("%s has different labels: change them there", s.ConfigFile)
	}
	text, err := json.Marshal(labels)
	s.set(setting{"labels", string(text)})
	return err
}

// hasLabels reports whether the configuration has all of these labels.
func (s *Server) hasLabels(labels map[string]string) bool {
	var configured awa.Node
	_, fields, err := conf.ReadAgent(s.ConfigFile)
	return err == nil && json.Unmarshal(fields["labels"], &configured.Labels) == nil && configured.HasLabels(labels)
}
