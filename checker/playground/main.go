// Playground writes the playground: one HTML file in which the handlers of impl/paxos run in a
// browser. Run it in the module's root, from which it takes all sources:
//
//	go run ./checker/playground PAGE.html [LINK]
//
// LINK is a file with the fragment of a link. The page opens there if its address has none.
//
// It is a program of its own, and imports no part of the protocol, so that an edited handler
// reaches the page without compiling anything else. Its directories:
//
//	session     the cluster and its checkers, as the page sees them
//	wasm        package session as a WebAssembly program
//	web         the page: it draws and keeps time, but knows no rule of the protocol
//	lessons     the lessons, as scripts
//	challenges  the challenges, as scripts
//	recorded    saved runs, as moves for the page
//	limits      the size of the largest run
//	browser     tests that click through the page, and open all other pages of the project; the
//	            script "check" runs them and the linters
//
// The rules of safety and progress are those of package scenario, so check play gives a saved run
// the same verdicts. Only the trace validator is the page's own.
//
// # Adding a lesson or a challenge
//
// Write a script, and list it in catalog.go. Script in package session describes the notation. A
// lesson is lessons/ID.txt. A challenge is challenges/ID.txt, for the known bug ID; the reader wins
// it only if the correct code survives the same moves.
//
// The tests of package session play the lessons on the correct code. The first of these commands
// clicks through all lessons and solutions in Chromium, and the second times the moves of a long
// run:
//
//	make check PARTS=playground
//	checker/playground/check --test-name-pattern=benchmark
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"multipaxos/internal/system/atomicfile"
	"multipaxos/internal/text/progress"
)

func main() {
	if len(os.Args) != 2 && len(os.Args) != 3 {
		fmt.Fprintln(os.Stderr, "usage: go run ./checker/playground PAGE.html [LINK]")
		os.Exit(2)
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	err := writePage(ctx, os.Args[1], os.Args[2:])
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "playground:", err)
		os.Exit(2)
	}
}

func writePage(ctx context.Context, path string, link []string) error {
	path, err := filepath.Abs(path)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
		return err
	}

	var p *page
	err = progress.During("compiling the protocol to WebAssembly", func() (err error) {
		p, err = buildPage(ctx, ".", os.Stderr)
		return err
	})
	if err != nil {
		return err
	}
	if len(link) > 0 {
		home, err := os.ReadFile(link[0])
		if err != nil {
			return err
		}
		p.Content.Home = string(home)
	}
	if err := atomicfile.Write(path, 0o644, func(w io.Writer) error { return layout.Execute(w, p) }); err != nil {
		return err
	}
	fmt.Printf("Open this page in a browser: %s\n", path)
	return nil
}
