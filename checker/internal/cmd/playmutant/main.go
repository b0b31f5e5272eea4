// Playmutant plays a scenario on a protocol with a deliberate bug. The command check play --bug
// applies the bug's diff (a mutant), compiles this small program, and runs it. It reads a
// playback.Request from standard input and writes its playback.Result, both in JSON.
package main

import (
	"encoding/json"
	"log"
	"os"

	"multipaxos/checker/internal/playback"
)

func main() {
	var request playback.Request
	if err := json.NewDecoder(os.Stdin).Decode(&request); err != nil {
		log.Fatal(err)
	}
	if err := json.NewEncoder(os.Stdout).Encode(playback.Play(request)); err != nil {
		log.Fatal(err)
	}
}
