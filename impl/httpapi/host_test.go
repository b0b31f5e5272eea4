package httpapi

import (
	"context"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// An application may mount the handler in a server of its own, which clients reach by any name.
func TestHostIsCheckedOnlyOnLoopbackWithoutTLS(t *testing.T) {
	for _, test := range []struct {
		scheme, listener string
		want             int
	}{
		{"http", "127.0.0.1", http.StatusForbidden},
		{"https", "127.0.0.1", http.StatusOK},
		{"http", "192.0.2.1", http.StatusOK},
	} {
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(test.listener)})
		w := httptest.NewRecorder()
		r := httptest.NewRequestWithContext(ctx, "GET", test.scheme+"://bank.test/status", nil)
		Handler(newBank(), discardLog).ServeHTTP(w, r)
		require.Equal(t, test.want, w.Code, "%+v", test)
	}
}
