package setup

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"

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
	if old := s.file.Text("my_name"); s.file.Has("my_name") && old != name {
		return fmt.Errorf("%s has a different my_name, %s: change it there", s.ConfigFile, old)
	}
	s.name = name
	s.wanted = slices.DeleteFunc(s.wanted, func(w setting) bool { return w.key == "my_name" }) // from ReadHere
	s.wanted = append(s.wanted, setting{"my_name", strconv.Quote(name)})
	return nil
}

// SetLabels makes Init and Join write the labels, if there are any.
func (s *Server) SetLabels(labels map[string]string) error {
	if len(labels) == 0 {
		return nil
	}
	if err := awa.CheckLabels(labels); err != nil {
		return fmt.Errorf("--label: %w", err)
	}
	if s.file.Has("labels") && !s.hasLabels(labels) {
		return fmt.Errorf("%s has different labels: change them there", s.ConfigFile)
	}
	text, err := json.Marshal(labels)
	s.wanted = append(s.wanted, setting{"labels", string(text)})
	return err
}

// hasLabels reports whether the configuration has all of these labels.
func (s *Server) hasLabels(labels map[string]string) bool {
	var configured awa.Node
	_, fields, err := conf.ReadAgent(s.ConfigFile)
	return err == nil && json.Unmarshal(fields["labels"], &configured.Labels) == nil && configured.HasLabels(labels)
}
