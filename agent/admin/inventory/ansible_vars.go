package inventory

import (
	"maps"
	"regexp"
	"strings"
)

// Reasons why a value can't be used. Each follows the word "is".
const (
	flawTemplate  = "a template, which is not evaluated"
	flawEncrypted = "encrypted with Ansible Vault"
	flawCompound  = "not a single value"
)

// ansibleValue is the value of a variable. The zero value is null, which overrides an inherited value.
type ansibleValue struct {
	text string
	flaw string // why it can't be used, or ""
}

func textValue(text string) ansibleValue {
	if isTemplate(text) {
		return ansibleValue{flaw: flawTemplate}
	}
	return ansibleValue{text: strings.TrimSpace(text)}
}

func isTemplate(text string) bool {
	return strings.Contains(text, "{{") || strings.Contains(text, "{%")
}

// usedVariable matches the variables that can affect a host's address or port.
var usedVariable = regexp.MustCompile(`^ansible_(((ssh|paramiko|winrm|psrp|httpapi)_)?(host|port)|` +
	`connection|group_priority|winrm_scheme|psrp_protocol|httpapi_use_ssl)$`)

// ansibleVars are the variables of a host or a group. Only those that match usedVariable are kept, so passwords aren't.
type ansibleVars map[string]ansibleValue

func (v ansibleVars) set(name string, value ansibleValue) {
	if usedVariable.MatchString(name) {
		v[name] = value
	}
}

func (v ansibleVars) update(from ansibleVars) { maps.Copy(v, from) }

// first returns the first of the named variables that is set, or the zero values.
func (v ansibleVars) first(names []string) (string, ansibleValue) {
	for _, name := range names {
		if v[name] != (ansibleValue{}) {
			return name, v[name]
		}
	}
	return "", ansibleValue{}
}
