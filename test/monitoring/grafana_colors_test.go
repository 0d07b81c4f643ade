package monitoring

import (
	"fmt"
	"math"
	"path/filepath"
	"testing"

	"github.com/goccy/go-json"

	"are-we-alive/test/support/testaid"
)

// fieldConfig holds the settings of a Grafana field that decide its colors and texts.
type fieldConfig struct {
	Color      struct{ Mode, FixedColor string }
	Mappings   []valueMapping
	NoValue    string // the text for missing data
	Thresholds struct {
		Steps []struct {
			Color string
			Value float64
		}
	}
}

// valueMapping has options by value for the type "value", and "match" and "result" for the type "special".
type valueMapping struct {
	Type    string
	Options map[string]any
}

// noData stands for a query without a result.
var noData = math.Inf(-1)

// look returns the color and the mapped text with which Grafana draws a value. It follows prepareTimelineFields and
// getDisplayProcessor in Grafana's source: a mapping wins, except in a state timeline that merges values and has the
// color mode thresholds. Without a mapping, missing data gets the color of the lowest threshold.
func (p dashboardPanel) look(field fieldConfig, value float64) (color, text string) {
	byThresholds := field.Color.Mode == "thresholds" || field.Color.Mode == ""
	merges := p.Type == "state-timeline" && p.Options["mergeValues"] != false
	if !merges || !byThresholds {
		color, text = field.mapped(value)
	}
	switch {
	case color != "":
		return color, text
	case !byThresholds:
		return field.Color.FixedColor, text
	}
	color = "green" // of the default thresholds
	for i, step := range field.Thresholds.Steps {
		if i == 0 || value >= step.Value {
			color = step.Color
		}
	}
	return color, text
}

// mapped returns the result of the first mapping that matches a value.
func (f fieldConfig) mapped(value float64) (color, text string) {
	for _, m := range f.Mappings {
		found := m.Options[fmt.Sprint(value)]
		matchesNull := m.Options["match"] == "null" || m.Options["match"] == "null+nan"
		if m.Type == "special" && matchesNull && value == noData {
			found = m.Options["result"]
		}
		if result, ok := found.(map[string]any); ok {
			color, _ = result["color"].(string)
			text, _ = result["text"].(string)
			return color, text
		}
	}
	return "", ""
}

// coloredField returns the settings of the field that a panel colors by value. In a table, that is the column with
// cell options.
func (p dashboardPanel) coloredField(t *testing.T) (field fieldConfig, ok bool) {
	field = p.FieldConfig.Defaults
	if p.Type != "table" {
		return field, p.Type != "timeseries" // whose colors only tell series apart
	}
	for _, override := range p.FieldConfig.Overrides {
		properties := map[string]json.RawMessage{}
		for _, property := range override.Properties {
			properties[property.ID] = property.Value
		}
		if properties["custom.cellOptions"] != nil {
			testaid.NoError(t, json.Unmarshal(properties["mappings"], &field.Mappings))
			return field, true
		}
	}
	return field, false
}

func TestGrafana_missingDataIsGray(t *testing.T) {
	files, err := filepath.Glob("../../packaging/grafana/*.json")
	if err != nil || len(files) < 2 {
		t.Fatalf("found the dashboards %q: %v", files, err)
	}
	for _, file := range files {
		for _, p := range readDashboardFile(t, file).Panels {
			field, ok := p.coloredField(t)
			if color, _ := p.look(field, noData); ok && color != "gray" {
				t.Errorf("%s: %s shows missing data as %s", filepath.Base(file), p.Title, color)
			}
		}
	}
}

// TestGrafana_colors checks what every panel for Prometheus shows for good values and bad values.
func TestGrafana_colors(t *testing.T) {
	type looks map[float64]string
	faults := looks{0: "green", 1: "red", 500: "red"}
	warnings := looks{0: "green", 1: "orange", 500: "orange"}
	yesOrNo := looks{0: "red no", 1: "green yes"}
	wants := map[string]looks{
		"Not online":         faults,
		"Online":             {0: "red", 1: "green"},
		"Critical checks":    faults,
		"Check warnings":     warnings,
		"Losing packets":     warnings,
		"Unexpected reboots": warnings,
		"Leader":             yesOrNo,
		"Majority":           yesOrNo,
		"Voters down":        warnings,
		"Changes":            {0: "blue", 500: "blue"},
		"Oldest check":       {5: "green", 30: "orange", 120: "red"},
		"Who was down when": {0: "green online", 1: "orange unreachable", 2: "purple mismatch", 3: "red offline",
			4: "gray not checked", 5: "blue maintenance"},
		"Nodes": {0: "green online", 1: "orange unreachable", 2: "purple mismatch", 3: "red offline",
			4: "gray not checked"},
		"Local checks": {0: "green OK", 1: "orange warning", 2: "red critical", 3: "purple unknown"},
		"Health codes": {1: "orange active"},
		"Broken paths": {1: "orange broken"},
	}
	for _, p := range readDashboard(t).Panels {
		field, ok := p.coloredField(t)
		if !ok {
			continue
		}
		if wants[p.Title] == nil {
			t.Errorf("%s has colors that this test doesn't know", p.Title)
		}
		for value, want := range wants[p.Title] {
			got, text := p.look(field, value)
			if text != "" {
				got += " " + text
			}
			if got != want {
				t.Errorf("%s shows %v as %s, want %s", p.Title, value, got, want)
			}
		}
		delete(wants, p.Title)
	}
	for title := range wants {
		t.Errorf("the panel %s is missing", title)
	}
}
