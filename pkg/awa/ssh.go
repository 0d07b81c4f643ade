package awa

import "slices"

// SSHPort is the port by which a node without an agent is watched, unless somebody chooses another.
const SSHPort Port = 22

// HasOnlySSH reports whether a node is watched by SSHPort alone. Its SSH must then keep greeting.
func (n Node) HasOnlySSH() bool { return n.Kind() == KindTCP && slices.Equal(n.TCP(), []Port{SSHPort}) }
