package httpapi

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"

	"multipaxos/impl/member"
	"multipaxos/internal/text/strictjson"
)

// This file reads and decodes the JSON bodies of requests. To bound the server's memory, each large
// body reserves its size from a budget that all requests share. A request that does not fit is
// refused as overloaded.

const (
	// maxBodySize fits the largest command even if JSON escapes every byte as \u00XX.
	maxBodySize = 6*member.MaxCommand + 4<<10
	// bodyBudget bounds the total size of the bodies of all requests in flight. A pending command
	// costs the process several times its size.
	bodyBudget = 24 << 20
	// Bodies up to smallBodySize are exempt from the budget, so that large commands cannot starve
	// small ones. They cost less than their connection's buffers, and connections are limited.
	smallBodySize = 4 << 10
)

var (
	errOverloaded = errorf(http.StatusServiceUnavailable,
		"overloaded: requests in flight exceed %d MiB; retry later", bodyBudget>>20)
	errBodyTooLarge = errorf(http.StatusRequestEntityTooLarge,
		"request body is too large: the limit is %d bytes", maxBodySize)
)

// rejectLargeBody responds at once to a request that declares too large a body. It then discards
// some of it, because many clients read the response only after they have sent the whole body.
func (h *handler) rejectLargeBody(w http.ResponseWriter, r *http.Request) {
	control := http.NewResponseController(w)
	duplex := control.EnableFullDuplex() == nil
	w.Header().Set("Connection", "close")
	h.writeError(w, errBodyTooLarge)
	if duplex && r.Header.Get("Expect") == "" && control.Flush() == nil {
		_, _ = io.CopyN(io.Discard, r.Body, min(r.ContentLength, 2*maxBodySize))
	}
}

// A requestBody reserves its size from the server's budget until the request is finished.
type requestBody struct {
	io.ReadCloser
	inFlight *atomic.Int64 // the total of all reservations
	declared int64         // Content-Length, or -1
	read     int64
	reserved int64
	err      error // the first error other than io.EOF, which the JSON decoder may not pass on
}

func newRequestBody(w http.ResponseWriter, r *http.Request, inFlight *atomic.Int64) *requestBody {
	return &requestBody{
		ReadCloser: http.MaxBytesReader(underlying(w), r.Body, maxBodySize), inFlight: inFlight, declared: r.ContentLength}
}

func (b *requestBody) Read(p []byte) (n int, err error) {
	if b.err != nil {
		return 0, b.err
	}
	if b.reserve(max(b.declared, b.read)) {
		n, err = b.ReadCloser.Read(p[:min(len(p), 64<<10)])
		b.read += int64(n)
	} else if _, err = io.Copy(io.Discard, b.ReadCloser); err == nil {
		// Many clients read the response only after they have sent the whole body.
		err = errOverloaded
	}
	if err != io.EOF {
		b.err = err
	}
	return n, err
}

// reserve raises the reservation to size, and reports whether the budget allowed it.
func (b *requestBody) reserve(size int64) bool {
	if size <= max(smallBodySize, b.reserved) {
		return true
	}
	for {
		total := b.inFlight.Load()
		if total+size-b.reserved > bodyBudget {
			return false
		}
		if b.inFlight.CompareAndSwap(total, total+size-b.reserved) {
			b.reserved = size
			return true
		}
	}
}

func (b *requestBody) release() { b.inFlight.Add(-b.reserved) }

// withoutBody serves a route that waits for the cluster, and has no use for a body.
func withoutBody(serve jsonFunc) jsonFunc {
	return func(r *http.Request) (any, error) {
		discardBody(r)
		return serve(r)
	}
}

// discardBody reads a small body, such as the null in a Client's POST. Until a body has been read
// to its end, net/http does not notice that the client has hung up.
func discardBody(r *http.Request) {
	if r.ContentLength != 0 && r.ContentLength <= smallBodySize {
		_, _ = io.CopyN(io.Discard, r.Body, smallBodySize+1)
	}
}

// decodeBody decodes the request's JSON object into fields, which maps names to pointers. example
// is a valid body for the error message.
func decodeBody(r *http.Request, example string, fields map[string]any) error {
	body := r.Body.(*requestBody)
	var err error
	if body.declared > smallBodySize {
		err = decodeLarge(body, body.declared, fields)
	} else {
		err = decodeObject(body, fields)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](body.err); ok {
		return errBodyTooLarge
	}
	switch {
	case body.err == errOverloaded:
		return body.err
	case body.err != nil: // The client was slow or has hung up, which does not make its request invalid.
		return errorf(http.StatusServiceUnavailable, "cannot read request body: %w", body.err)
	case err != nil:
		return errorf(http.StatusBadRequest, "invalid request body: %.200v; example: %s", err, example)
	}
	return nil
}

// decodeObject matches names case-insensitively, like encoding/json. It rejects duplicate names and
// trailing data, which a proxy that validates requests might interpret differently.
func decodeObject(body io.Reader, fields map[string]any) error {
	d := strictjson.NewDecoder(body)
	err := d.Object(func(name string) error {
		target, known := fields[strings.ToLower(name)]
		switch {
		case !known:
			return fmt.Errorf("unknown field %q", name)
		case target == nil: // The name has occurred before, with other capitals.
			return fmt.Errorf("duplicate field %q", name)
		}
		fields[strings.ToLower(name)] = nil
		err := d.Decode(target)
		if _, ok := errors.AsType[*strictjson.UnicodeError](err); ok && strings.EqualFold(name, "input") {
			err = errors.New("not valid Unicode: send binary data as input_base64")
		}
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		return nil
	})
	if err != nil {
		return err
	}
	return d.End()
}
