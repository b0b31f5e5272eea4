//go:build js && wasm

// Wasm is the playground's WebAssembly module. It defines the JavaScript function handleRequest,
// which takes a session.Request and returns a session.Response, both in JSON.
package main

import (
	"encoding/json"
	"syscall/js"

	"multipaxos/checker/playground/session"
)

func main() {
	var s session.Session
	js.Global().Set("handleRequest", js.FuncOf(func(_ js.Value, args []js.Value) any {
		var request session.Request
		var response session.Response
		if err := json.Unmarshal([]byte(args[0].String()), &request); err != nil {
			response.Error = err.Error()
		} else {
			response = s.Handle(request)
		}
		text, _ := json.Marshal(response) // it has only strings, integers and booleans
		return string(text)
	}))
	select {}
}
