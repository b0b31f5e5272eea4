package httpapi

import (
	"net/http"
	"strings"
	"unicode/utf8"

	"multipaxos/impl/internal/server/layer"
)

// Inputs and outputs of a state machine are arbitrary bytes. JSON strings hold only Unicode, so both
// can also be sent in base64.

// withText serves POST /execute and POST /read. It decodes the request's input, passes it to run,
// and encodes the output.
func withText(run operation) jsonFunc {
	return func(r *http.Request) (any, error) {
		var request textRequest
		if err := decodeBody(r, `{"input": "get-balance alice"}`,
			map[string]any{"input": &request.Input, "input_base64": &request.Binary}); err != nil {
			return nil, err
		}
		if request.Input != "" && request.Binary != nil {
			return nil, errorf(http.StatusBadRequest, "input and input_base64 are mutually exclusive")
		}
		encoding := r.URL.Query().Get("output")
		if encoding != "" && encoding != "base64" {
			return nil, errorf(http.StatusBadRequest, "invalid output=%.80q: the only encoding is base64", encoding)
		}
		// Packages fence and named wrap a state machine, and mark their own commands with a prefix.
		// A member refuses such a command from a client only for the wrappers that it can see, so a
		// program's own copy of either package would execute it. Queries are refused too, because a
		// Member without ReadWithin runs them as commands.
		input := request.Input + string(request.Binary)
		if strings.HasPrefix(input, layer.FencePrefix) || strings.HasPrefix(input, layer.NamesPrefix) {
			return nil, errorf(http.StatusBadRequest, "the input begins with a prefix that is reserved for the library")
		}
		output, err := run(r, input)
		switch {
		case encoding == "base64":
			return map[string][]byte{"output_base64": append([]byte{}, output...)}, err
		case utf8.ValidString(output):
			return textResponse{Output: output}, err
		}
		return textResponse{output, []byte(output)}, err
	}
}

type textRequest struct {
	Input  string `json:"input,omitempty"`
	Binary []byte `json:"input_base64,omitempty"`
}

func newTextRequest(input string) textRequest {
	if utf8.ValidString(input) {
		return textRequest{Input: input}
	}
	return textRequest{Binary: []byte(input)}
}

type textResponse struct {
	Output string `json:"output"` // lossy if Binary is set
	Binary []byte `json:"output_base64,omitempty"`
}

func (r textResponse) text() string {
	if r.Binary != nil {
		return string(r.Binary)
	}
	return r.Output
}
