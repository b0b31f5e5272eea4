// Command counter records a history of ten clients that increment and read a counter in Redis.
//
//	counter PRIMARY READS > history.json
//
// Increments go to the address PRIMARY, and reads to the address READS.
package main

import (
	"bufio"
	"encoding/json"
	"fmt"
	"log"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"
)

type operation struct {
	Process int    `json:"process"`
	F       string `json:"f"`
	Node    string `json:"node"`
	Call    int64  `json:"call"`
	Return  int64  `json:"return"`
	Result  int    `json:"result"`
	Error   string `json:"error,omitempty"`
}

func main() {
	if len(os.Args) != 3 {
		log.Fatal("usage: counter PRIMARY READS")
	}
	start := time.Now()
	key := fmt.Sprint("counter-", start.UnixNano()) // No earlier run has used it.

	histories := make([][]operation, 10)
	var clients sync.WaitGroup
	for client := range histories {
		clients.Go(func() {
			for i := range 100 {
				o, command := operation{Process: client, F: "incr", Node: os.Args[1]}, "INCR"
				if i%2 == 1 {
					o.F, o.Node, command = "read", os.Args[2], "GET"
				}
				o.Call = int64(time.Since(start))
				result, err := send(o.Node, command+" "+key)
				o.Return = int64(time.Since(start))
				if o.Result = result; err != nil {
					o.Error = err.Error()
				}
				histories[client] = append(histories[client], o)
			}
		})
	}
	clients.Wait()

	out := json.NewEncoder(os.Stdout)
	for _, history := range histories {
		for _, o := range history {
			if err := out.Encode(o); err != nil {
				log.Fatal(err)
			}
		}
	}
}

// send runs a command that returns a number. A missing key counts as 0.
func send(address, command string) (int, error) {
	conn, err := net.DialTimeout("tcp", address, 5*time.Second)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return 0, err
	}
	if _, err := fmt.Fprint(conn, command, "\r\n"); err != nil {
		return 0, err
	}

	replies := bufio.NewReader(conn)
	reply, err := replies.ReadString('\n')
	if reply == "$-1\r\n" {
		return 0, nil
	} else if strings.HasPrefix(reply, "$") { // The value follows its length.
		reply, err = replies.ReadString('\n')
	}
	if err != nil {
		return 0, err
	}
	return strconv.Atoi(strings.Trim(reply, ":\r\n"))
}
