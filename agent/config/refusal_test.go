package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"are-we-alive/test/support/testaid"
)

// startWithFile returns the settings of an agent that started with an empty configuration, and that file.
func startWithFile(t *testing.T) (*Config, string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "agent.json")
	testaid.NoError(t, os.WriteFile(path, []byte("{}"), 0o600))
	c, err := Parse([]string{"run", "--config", path})
	testaid.NoError(t, err)
	return c, path
}

func TestConfig_Refusal(t *testing.T) {
	for name, test := range map[string]struct {
		text string // "" removes the file
		mode os.FileMode
		want string
	}{
		"syntax":          {"{\n\"notify\": \"a\"SECRET\"}", 0o600, "is not JSON at line 2, column 14"},
		"type":            {`{"join": {"url": "SECRET"}}`, 0o600, "has a mistake in join"},
		"time":            {`{"watch": "SECRET"}`, 0o600, "has a mistake in watch"},
		"choice":          {`{"log_level": "SECRET"}`, 0o600, "has a mistake in log_level"},
		"second spelling": {`{"notify_url": "SECRET"}`, 0o600, "has a mistake in notify_url"},
		"writers":         {`{"on_event": "/SECRET"}`, 0o666, "names programs, and other users can change it"},
		"missing":         {"", 0, "can't be read: no such file or directory"},
	} {
		t.Run(name, func(t *testing.T) {
			c, path := startWithFile(t)
			testaid.NoError(t, os.Remove(path))
			if test.text != "" {
				testaid.NoError(t, os.WriteFile(path, []byte(test.text), 0o600))
				testaid.NoError(t, os.Chmod(path, test.mode))
			}
			_, err := c.Reload()
			if got := c.Refusal(err); err == nil || got != path+" "+test.want {
				t.Errorf("the refusal for %v is %q, want %q", err, got, test.want)
			}
		})
	}
}

func TestConfig_Refusal_namesEveryKeyAndNoValue(t *testing.T) {
	c, path := startWithFile(t)
	for key := range byKey(allFlags()) {
		refused := 0
		for _, value := range []string{`"SECRET"`, `["SECRET", 1]`, `{"SECRET/": "SECRET/"}`, `[{"SECRET": 1}]`} {
			testaid.NoError(t, os.WriteFile(path, []byte(`{"`+key+`": `+value+`}`), 0o600))
			_, err := c.Reload()
			if err == nil {
				continue
			}
			refused++
			if got := c.Refusal(err); strings.Contains(got, "SECRET") || !strings.HasSuffix(got, " in "+key) {
				t.Errorf("the refusal for %s: %s is %q", key, value, got)
			}
		}
		if refused == 0 {
			t.Errorf("%s takes every value", key)
		}
	}
}
