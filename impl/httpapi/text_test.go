package httpapi

import (
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/internal/server/layer"
)

func TestInputMustBeAString(t *testing.T) {
	for _, input := range []string{"5", "true", "[]", "{}"} {
		require.Error(t, json.Unmarshal([]byte(`{"input":`+input+"}"), new(textRequest)), input)
	}
}

func TestSendRefusesBinaryDataInAString(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		t.Error("the request was sent")
	}))
	defer server.Close()
	err := new(Client).Send(t.Context(), server.URL, http.MethodPost, "/execute", "", textRequest{Input: "\xff"}, nil)
	require.ErrorContains(t, err, "not valid UTF-8")
}

func TestInputMustNotBeginWithAReservedPrefix(t *testing.T) {
	h := Handler(newBank(), slog.New(slog.DiscardHandler))
	for input, want := range map[string]int{
		layer.FencePrefix + "begin {}": http.StatusBadRequest,
		layer.NamesPrefix + "{}":       http.StatusBadRequest,
		"put k " + layer.FencePrefix:   http.StatusOK,
		"\x00recipe":                   http.StatusOK,
	} {
		for _, url := range []string{"http://localhost/execute", "http://localhost/read"} {
			for _, body := range []textRequest{{Input: input}, {Binary: []byte(input)}} {
				response := httptest.NewRecorder()
				h.ServeHTTP(response, httptest.NewRequest(http.MethodPost, url, strings.NewReader(layer.JSON(body))))
				require.Equal(t, want, response.Code, "%s %q: %s", url, input, response.Body)
			}
		}
	}
}
