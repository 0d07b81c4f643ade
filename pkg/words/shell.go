package words

import "strings"

// shellSafe has the characters that need no quotes.
const shellSafe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-=:/,+@%"

// ShellWord returns s as one word of a shell command. It adds quotes only if they are needed.
func ShellWord(s string) string {
	if s != "" && s[0] != '=' && strings.Trim(s, shellSafe) == "" { // zsh expands =ls to the path of ls
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}
