package httpapi

import (
	"context"

	"multipaxos/impl/paxos"
)

// HandOver is the earlier name of TransferLeadership.
//
// Deprecated: Use TransferLeadership.
func (c *Client) HandOver(ctx context.Context, to paxos.NodeID) error {
	return c.TransferLeadership(ctx, to)
}

// Ask is the earlier name of Send.
//
// Deprecated: Use Send.
func (c *Client) Ask(ctx context.Context, server, method, path, key string, body, response any) error {
	return c.Send(ctx, server, method, path, key, body, response)
}

func (c *Client) endpoints() []string {
	if len(c.Endpoints) == 0 {
		return c.Doors
	}
	return c.Endpoints
}

func (c *Client) reportProgress() {
	switch {
	case c.OnProgress != nil:
		c.OnProgress()
	case c.Heard != nil:
		c.Heard()
	}
}
