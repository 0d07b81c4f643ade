#!/bin/sh
# Installs the two versions of Ansible that `make release-test` runs the playbook with: Debian's, and a current one
# from conda-forge if micromamba is installed. The current one goes to the user's cache directory.
set -eu

"$(dirname "$0")/install-debian.sh" ansible-core

directory="${XDG_CACHE_HOME:-$HOME/.cache}/are-we-alive/ansible"
if [ -x "$directory/bin/ansible-playbook" ]; then
	echo "== A current Ansible is in $directory"
elif command -v micromamba >/dev/null; then
	echo "== Installing from conda-forge, in $directory: a current Ansible"
	micromamba create --yes --quiet --prefix "$directory" --override-channels --channel conda-forge 'ansible-core>=2.19'
else
	echo "== NOT INSTALLED: a current Ansible, which needs micromamba. Only Debian's is tested."
fi
