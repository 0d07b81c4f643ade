#!/bin/sh
# Installs the Debian packages that our programs are tested against. Other
# suites pass their packages as arguments. Without arguments it installs:
#
# For `make system-test`:
#   ruby, ruby-sqlite3           a client like the original program's
#   libmonitoring-plugin-perl    a second parser of ranges and perfdata
#   shells                       completions
#   groff, man-db, mandoc        man pages
#   jq, curl, msmtp              handlers (nagios4-core pulls in the mail server
#                                exim4, unless another one is installed)
#   libsasl2-2                   Postfix, which its test only unpacks, because it
#                                would remove exim4
#   haproxy                      health checks
#   nginx                        a website
#   ansible-core                 a second parser of inventories
#   sqlite3, yq                  the filters for the files of other monitors
#   chromium, a font, w3m, Java  the web page: two browsers and an HTML checker
#   tmux, procps                 check_awa --watch, and watch
#   prometheus-blackbox-exporter the baseline for our metrics, and for websites in make bench
#   rrdtool                      graphs of performance data
#   debootstrap, openssl         Icinga 2.14 from Debian 13, and certificates for it
#   the monitoring systems that run check_awa
#
# For `make bench`:
#   monitoring-plugins-basic     check_http, the baseline for check_awa
#   fping                        the baseline for long node lists
#   dnsmasq-base                 the name server
#
# No service is started: the tests start their own.
set -eu

packages="${*:-
	ansible-core
	bash
	chromium
	curl
	debootstrap
	default-jre-headless
	dnsmasq-base
	fish
	fonts-dejavu-core
	fping
	groff
	haproxy
	icinga2-bin
	influxdb
	iproute2
	jq
	libmonitoring-plugin-perl
	libsasl2-2
	man-db
	mandoc
	monitoring-plugins-basic
	msmtp
	nagios-nrpe-plugin
	nagios-nrpe-server
	nagios4-core
	nftables
	nginx
	openssl
	procps
	prometheus
	prometheus-alertmanager
	prometheus-blackbox-exporter
	rrdtool
	ruby
	ruby-sqlite3
	sqlite3
	tmux
	w3m
	yq
	zsh
}"

missing=""
for package in $packages; do
	if ! dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q "ok installed"; then
		missing="$missing $package"
	fi
done
if [ -z "$missing" ]; then
	# shellcheck disable=SC2086 # a list of packages, here on one line
	echo "== All that is needed from Debian is installed:" $packages
	exit 0
fi
if ! command -v apt-get >/dev/null; then
	echo "== NOT INSTALLED:$missing. This is not a Debian: install them by hand." >&2
	exit 1
fi
if [ "$(id -u)" != 0 ]; then
	echo "== NOT INSTALLED:$missing. That takes root: run  sudo test/install-debian.sh$missing" >&2
	exit 1
fi
# Take a lock: concurrent apt-get updates fail, and the policy file below is removed on exit.
exec 9>/run/lock/awa-install-debian
flock 9
echo "== Installing from Debian, on this machine:$missing"
# Packages consult this script before starting a service. 101 forbids it
# (invoke-rc.d(8)).
policy=/usr/sbin/policy-rc.d
if ! [ -e "$policy" ]; then
	trap 'rm -f "$policy"' EXIT
	trap 'exit 1' INT TERM
	printf '#!/bin/sh\nexit 101\n' >"$policy"
	chmod 755 "$policy"
fi
export DEBIAN_FRONTEND=noninteractive
apt-get update -qq
# shellcheck disable=SC2086 # a list of packages
apt-get install -y --no-install-recommends -o DPkg::Lock::Timeout=300 $missing
echo "== Installed:$missing"
