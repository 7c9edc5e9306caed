package main

import (
	"encoding/json"
	"os"
	"time"
)

type Message struct {
	Src  string
	Body struct {
		Type    string
		MsgID   int    `json:"msg_id"`
		NodeID  string `json:"node_id"`
		Value   json.RawMessage
		Key     string
		Msg     int
		Keys    []string
		Offsets Offsets
	}
}

type Body map[string]any

var (
	me      string
	number  int
	waiting []Message
	in      = json.NewDecoder(os.Stdin)
	out     = json.NewEncoder(os.Stdout)
)

func send(dest string, body Body) {
	out.Encode(Body{"src": me, "dest": dest, "body": body})
}

func receive() (message Message) {
	if in.Decode(&message) != nil {
		os.Exit(0)
	}
	return message
}

// call asks lin-kv and waits for the reply. Clients' requests queue up meanwhile.
func call(request Body) Message {
	number++
	request["msg_id"] = number
	send("lin-kv", request)
	for {
		message := receive()
		if message.Src == "lin-kv" {
			return message
		}
		waiting = append(waiting, message)
	}
}

// read returns the zero value for a key that does not exist.
func read[T any](key string) (value T) {
	json.Unmarshal(call(Body{"type": "read", "key": key}).Body.Value, &value)
	return value
}

func cas(key string, from, to any) bool {
	request := Body{"type": "cas", "key": key, "from": from, "to": to, "create_if_not_exists": true}
	return call(request).Body.Type == "cas_ok"
}

type Offsets map[string]int

// A copy of each log, and when it expires.
var (
	copies  = map[string][]int{}
	expires = map[string]time.Time{}
)

// update replaces the value of a key by change(value), and returns the result.
func update[T any](key string, change func(T) T) T {
	for {
		old := read[T](key)
		if next := change(old); cas(key, old, next) {
			return next
		}
	}
}

func poll(key string, start int) [][2]int {
	if time.Now().After(expires[key]) {
		expires[key] = time.Now().Add(100 * time.Millisecond)
		copies[key] = read[[]int]("log-" + key)
	}
	entries := [][2]int{}
	for offset := start; offset < len(copies[key]); offset++ {
		entries = append(entries, [2]int{offset, copies[key][offset]})
	}
	return entries
}

// advance returns a new map with the higher offset of each key. The cas still needs the old one.
func advance(all ...Offsets) Offsets {
	highest := Offsets{}
	for _, offsets := range all {
		for key, offset := range offsets {
			if offset >= highest[key] {
				highest[key] = offset
			}
		}
	}
	return highest
}

func main() {
	for {
		if len(waiting) == 0 {
			waiting = append(waiting, receive())
		}
		src, body := waiting[0].Src, waiting[0].Body
		waiting = waiting[1:]
		reply := Body{"type": body.Type + "_ok", "in_reply_to": body.MsgID}
		switch body.Type {
		case "init":
			me = body.NodeID
		case "send":
			log := update("log-"+body.Key, func(log []int) []int { return append(log, body.Msg) })
			reply["offset"] = len(log) - 1
		case "poll":
			msgs := Body{}
			for key, start := range body.Offsets {
				if log := poll(key, start); len(log) > 0 {
					msgs[key] = log
				}
			}
			reply["msgs"] = msgs
		case "commit_offsets":
			update("committed", func(old Offsets) Offsets { return advance(old, body.Offsets) })
		case "list_committed_offsets":
			known, listed := read[Offsets]("committed"), Offsets{}
			for _, key := range body.Keys {
				if offset, ok := known[key]; ok {
					listed[key] = offset
				}
			}
			reply["offsets"] = listed
		}
		send(src, reply)
	}
}
