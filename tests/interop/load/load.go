// The senders' pace and reports. See Application in ../failover_clients.py.
package main

import (
	"bufio"
	"fmt"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

const keys = 6

// This variable and LOAD_WAYS are set only by AllWays in testkit/scenarios/acts_clients.py.
var transactions = os.Getenv("LOAD_TRANSACTIONS")

func pauseOf(stream string) time.Duration {
	switch {
	case transactions == "":
		return 100 * time.Millisecond
	case stream == "transaction":
		return 10 * time.Millisecond
	}
	return 250 * time.Millisecond
}

type sender func(body []byte, key string) error

func must(err error) {
	if err != nil {
		panic(err)
	}
}

func run(senders map[string]sender) {
	var stop atomic.Bool
	var running sync.WaitGroup
	input := bufio.NewScanner(os.Stdin)
	fmt.Println("state ready")
	input.Scan()
	for stream, send := range senders {
		running.Add(1)
		go func(stream string, send sender) {
			defer running.Done()
			for number := 0; !stop.Load(); number++ {
				time.Sleep(pauseOf(stream))
				body := fmt.Sprint(stream, ":", number)
				fmt.Println("sending", body)
				if err := send([]byte(body), fmt.Sprint("key", number%keys)); err != nil {
					fmt.Printf("failed %s %q\n", body, err)
				} else {
					fmt.Println("sent", body)
				}
			}
		}(stream, send)
	}
	input.Scan()
	stop.Store(true)
	running.Wait()
	fmt.Println("state stopped")
	input.Scan()
}
