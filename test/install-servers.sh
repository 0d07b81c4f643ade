#!/bin/sh
# Installs the servers that `make quiet-test` watches: sshd, ufw, fail2ban and MariaDB from Debian, and OpenSSH 10
# from conda-forge if micromamba is installed. OpenSSH 10 goes to the user's cache directory.
#
# No service is started, now or at the next boot, and the firewall is not changed: Debian installs ufw disabled,
# MariaDB's core packages have no service, and a new fail2ban is disabled here.
set -eu

if [ ! -e /usr/sbin/sshd ] && [ "$(id -u)" = 0 ]; then
	mkdir -p /etc/ssh
	echo "sshd was installed for the tests of are-we-alive. Remove this file to run it." >/etc/ssh/sshd_not_to_be_run
	echo "== Created /etc/ssh/sshd_not_to_be_run, so that sshd doesn't start at the next boot"
fi
"$(dirname "$0")/install-debian.sh" iproute2 iptables openssh-client openssh-server ufw mariadb-server-core mariadb-client-core
if [ ! -e /usr/bin/fail2ban-server ]; then
	"$(dirname "$0")/install-debian.sh" fail2ban
	update-rc.d fail2ban disable
fi

directory="${XDG_CACHE_HOME:-$HOME/.cache}/are-we-alive/openssh"
if [ -x "$directory/bin/sshd" ]; then
	echo "== OpenSSH 10 is in $directory"
elif command -v micromamba >/dev/null; then
	echo "== Installing from conda-forge, in $directory: OpenSSH 10"
	micromamba create --yes --quiet --prefix "$directory" --override-channels --channel conda-forge 'openssh=10'
else
	echo "== NOT INSTALLED: OpenSSH 10, which needs micromamba. The test runs without it."
fi
