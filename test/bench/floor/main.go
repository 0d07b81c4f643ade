// Floor is the lower bound for check_awa's run time: it links the same libraries and does nothing
// with them. Given an agent's address, it also fetches the cluster status and discards it.
package main

import (
	_ "crypto/tls"
	"fmt"
	"io"
	"net"
	"os"

	_ "github.com/alecthomas/kong"
	_ "github.com/goccy/go-json"
)

func main() {
	if len(os.Args) < 2 {
		return
	}
	if err := ask(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}

func ask(agent string) error {
	conn, err := net.Dial("tcp", agent)
	if err != nil {
		return err
	}
	defer conn.Close()
	if _, err := fmt.Fprintf(conn, "GET /v1/status HTTP/1.1\r\nHost: %s\r\nConnection: close\r\n\r\n", agent); err != nil {
		return err
	}
	answer, err := io.ReadAll(conn)
	if err == nil && string(answer[:min(len(answer), 12)]) != "HTTP/1.1 200" {
		err = fmt.Errorf("the agent answers %q", answer)
	}
	return err
}
