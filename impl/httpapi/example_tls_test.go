package httpapi_test

import (
	"context"
	"fmt"
	"log"
	"net/http"
	"time"

	"multipaxos/impl/httpapi"
	"multipaxos/impl/transport"
)

// The files are those of "cluster keys --client shop".
func ExampleClient_tls() {
	files := transport.Files{CA: "keys/ca.pem", Cert: "keys/clients/shop.pem", Key: "keys/clients/shop.key"}
	config, err := files.Client("")
	if err != nil {
		log.Fatal(err)
	}
	client := &httpapi.Client{
		Cluster:   "bank-5d1c09e2", // as in cluster.toml
		Endpoints: []string{"https://127.0.0.1:8001", "https://127.0.0.1:8002", "https://127.0.0.1:8003"},
		HTTP: &http.Client{Transport: &http.Transport{
			TLSClientConfig:     config,
			TLSHandshakeTimeout: 10 * time.Second,
			MaxIdleConnsPerHost: 100,
			// If you enable HTTP/2 for a proxy, pings detect a dead connection.
			HTTP2: &http.HTTP2Config{SendPingTimeout: time.Second, PingTimeout: time.Second},
		}},
	}

	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	fmt.Println(client.Execute(ctx, "transfer alice bob 5"))
}
