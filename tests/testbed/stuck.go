// A broadcast node with a bug, chosen by the program's name. The tests find the lines that the
// testbed must name by their comments.
package main

import (
	"bufio"
	"encoding/json"
	"os"
	"path/filepath"
	"sync"
	"time"
)

type message struct {
	Src  string         `json:"src"`
	Dest string         `json:"dest"`
	Body map[string]any `json:"body"`
}

var (
	output, valuesLock, peersLock sync.Mutex
	values                        = []any{}
	outbox                        = make(chan any)
	racy                          int
)

func reply(request message, body map[string]any) {
	body["type"] = request.Body["type"].(string) + "_ok"
	body["in_reply_to"] = request.Body["msg_id"]
	output.Lock()
	defer output.Unlock()
	json.NewEncoder(os.Stdout).Encode(message{request.Dest, request.Src, body})
}

func broadcast(bug string, value any) {
	valuesLock.Lock() // broadcast locks
	values = append(values, value)
	switch bug {
	case "full-channel":
		outbox <- value // nobody receives
	case "missing-unlock":
		return
	case "lock-order":
		time.Sleep(200 * time.Millisecond)
		peersLock.Lock() // values, then peers
		peersLock.Unlock()
	}
	valuesLock.Unlock()
}

func gossip(bug string) {
	ticker := time.NewTicker(20 * time.Millisecond)
	for {
		<-ticker.C
		if bug == "stuck-gossip" {
			peersLock.Lock() // never unlocked
		}
		if bug == "lock-order" {
			peersLock.Lock()
			valuesLock.Lock() // peers, then values
			valuesLock.Unlock()
			peersLock.Unlock()
		}
	}
}

func handle(bug string, request message) {
	body := map[string]any{}
	switch request.Body["type"] {
	case "init":
		if bug == "race" {
			go func() { racy = 1 }() // first write
			go func() { racy = 2 }() // second write
		}
	case "broadcast":
		broadcast(bug, request.Body["message"])
	case "read":
		valuesLock.Lock() // read locks
		body["messages"] = append([]any{}, values...)
		valuesLock.Unlock()
	}
	reply(request, body)
}

func main() {
	bug := filepath.Base(os.Args[0])
	go gossip(bug)
	for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
		var request message
		json.Unmarshal(lines.Bytes(), &request)
		go handle(bug, request)
	}
}
