package main

import (
	"encoding/json"
	"os"
)

type Message struct {
	Src  string
	Body struct {
		Type   string
		MsgID  int    `json:"msg_id"`
		NodeID string `json:"node_id"`
		Value  json.RawMessage
		Delta  int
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

// call asks seq-kv and waits for the reply. Clients' requests queue up meanwhile.
func call(request Body) Message {
	number++
	request["msg_id"] = number
	send("seq-kv", request)
	for {
		message := receive()
		if message.Src == "seq-kv" {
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

func add(delta int) {
	for {
		old := read[int]("sum")
		if cas("sum", old, old+delta) {
			return
		}
	}
}

// total first writes a value that its key has never held, so that the read cannot be stale.
func total() int {
	call(Body{"type": "write", "key": me, "value": number})
	return read[int]("sum")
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
		case "add":
			add(body.Delta)
		case "read":
			reply["value"] = total()
		}
		send(src, reply)
	}
}
