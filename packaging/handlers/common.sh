#!/bin/sh
# Functions shared by the handlers in this directory. If you copy a handler, copy this
# file too.
case $0 in
*/common.sh)
	echo "$0 is not a handler: set on_event to another script in its directory" >&2
	exit 1
	;;
esac

# The file has KEY=VALUE lines. Spaces and quotes around a value are stripped. Outside quotes,
# a # at the start of a line or after a space starts a comment.
conf=/etc/are-we-alive/handler.conf

# need exits unless the given programs are installed and the settings file is readable and owned
# by root or this user. The owner matters because the settings name programs to run and decide
# where alerts go.
need() {
	for tool; do
		command -v "$tool" >/dev/null || { echo "$tool is not installed: install it" >&2; exit 1; }
	done
	for path in "${conf%/*}" "$conf"; do
		if [ -e "$path" ] && ! [ -r "$path" ] && ! [ -x "$path" ]; then
			echo "$(id -un) can't read $path: as root, run  chgrp $(id -gn) $path && chmod g+rX $path" >&2
			exit 1
		fi
		if [ -n "$(find -L "$path" -prune \( ! -user 0 ! -user "$(id -u)" -o -perm -002 -o \
			-perm -020 ! -group 0 ! -group "$(id -g)" \) 2>/dev/null)" ]; then
			echo "another user could change $path: as root, run  chown root:$(id -gn) $path && chmod go-w $path" >&2
			exit 1
		fi
	done
}

# setting prints the value of a key, or a default. It never runs anything in the file.
setting() { # KEY [DEFAULT]
	value=$([ ! -e "$conf" ] || LC_ALL=C sed "
		/^[^#_[:alnum:]]*\(export[[:blank:]]*\)*$1[[:blank:]]*=/!d
		s///
		s/[[:space:]]*\$//
		t value
		:value
		s/^[[:blank:]]*\"\([^\"]*\)\"\([[:blank:]]*#.*\)*\$/\1/
		t
		s/^[[:blank:]]*'\([^']*\)'\([[:blank:]]*#.*\)*\$/\1/
		t
		s/[[:blank:]]#.*//
		s/^[[:blank:]]*//
		s/[[:blank:]]*\$//" "$conf" | tail -n 1)
	printf '%s\n' "${value:-${2-}}"
}

# required is like setting, for a key that has no default.
required() { # KEY
	value=$(setting "$1")
	[ -n "$value" ] || { echo "$1 is not set in $conf" >&2; exit 1; }
	printf '%s\n' "$value"
}

# private warns if the settings, which contain a secret, are world-readable.
private() {
	[ -z "$(find -L "$conf" -perm -004 2>/dev/null)" ] ||
		echo "every user can read the secret in $conf: as root, run  chown root:$(id -gn) $conf && chmod 640 $conf" >&2
}

# quoted quotes a value for curl --config. Other users could read it in an argument.
quoted() {
	printf '%s' "$1" | sed 's/[\\"]/\\&/g; s/.*/"&"/'
}

# accepted exits unless an HTTP status is a success. curl --fail takes a redirect for one. The new
# address is not followed, because it may be a login page.
accepted() { # STATUS
	case $1 in 2??) return ;; esac
	echo "the server answers with $1 and doesn't take the message: correct url in $conf" >&2
	exit 75 # the agent retries
}

# Functions for jq. A message without news for people has no title and no body, and not every event has a headline.
#   plain          joins a text into one line. The text can be untrusted, such as the issuer of a certificate.
#   notification   returns the lines of a message's body.
#   diagnosis      returns the problem of an event with its cause. It is null if the event has neither.
#   harmless       replaces the characters that mean something to a shell, as check_awa does: monitoring systems pass
#                  a plugin's output to one.
#   is_crash       is true of an event about an unexpected reboot. People hear of that once, and not of its end.
#   for_people     returns the message, unless all it does is to end such events.
#   hosts          returns the check result of each node in the message. A node that only some agents reach is up.
# shellcheck disable=SC2016,SC2034 # the handlers use it
functions='
def plain: gsub("[\\p{Cc}\\p{Cf}\\p{Zl}\\p{Zp}]+"; " ");
def notification: .body // "" | split("\n") | map(plain);
def diagnosis: if .headline then [.headline, .detail // empty] | join(": ") else .detail // .why end;
def harmless: gsub("can\u0027t"; "cannot") | gsub("won\u0027t"; "will not") | gsub("n\u0027t"; " not") |
	gsub("(?<c>[|\\\\;<>&$\"\u0027`])";
		{"|": "/", "\\": "/", ";": ",", "<": "(", ">": ")", "&": "+", "$": "_"}[.c] // "");
def is_crash: .code == "UNEXPECTED_REBOOT";
def for_people: select(.events == [] or any(.events[]; .severity != "ok" or (is_crash or .announced | not)) or .title);
def hosts: [.events[], (.open // [])[] | select(.node_id and (.code | not))] | group_by(.node)[] | last |
	(if .severity == "ok" then "OK" elif .verdict == "offline" or .verdict == "mismatch" then "CRITICAL"
		else "WARNING" end) as $state |
	({removed: "not on the list any more", renamed: "on the list with another name", maintenance: "under maintenance",
		flapping: "flapping"}[.event] // .verdict) as $how |
	(if .headline then diagnosis else ["\(.node) is \($how)", diagnosis // empty] | join(": ") end) as $text |
	{name: .node, down: (if $state == "CRITICAL" then 1 else 0 end),
		output: ("AWA \($state) - \($text)" | plain | .[:1000] | harmless)};
'
