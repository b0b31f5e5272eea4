package named

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net/http"
	"os"
	"strings"
	"time"

	"multipaxos/impl/disk"
	"multipaxos/impl/internal/server/layer"
	"multipaxos/impl/internal/server/smallfile"
	"multipaxos/impl/member"
	"multipaxos/impl/paxos"
)

const (
	identityFile = "name.json" // in the data directory, so that both are lost together
	joinTimeout  = 5 * time.Second
	joinPause    = 500 * time.Millisecond

	maxRequestBytes = 4 << 10
	maxGrantBytes   = 64 << 10
)

// An identity is what a data directory knows of itself. Its JSON is the content of identityFile,
// and part of a request to join, so all releases must agree on it.
type identity struct {
	Name    string
	Ticket  string // tells this directory from others of the same name
	Creator bool
	grant
}

// A joinRequest is the body of a request to join.
type joinRequest struct {
	identity
	Cluster string
}

// A grant is the response to a request to join.
type grant struct {
	ID       paxos.NodeID
	Contacts map[string]paxos.NodeID // some members, by their peer addresses
}

// identify returns the identity in o.Dir. If there is none yet, it asks c.JoinURL until ctx ends.
// With o.Bootstrap it asks nobody, and the node is going to create the cluster.
//
// A node that has an ID never asks again, not even for addresses: the URL may lead to another
// cluster by then, where the node would get a vote under an ID that nobody there has granted.
func identify(ctx context.Context, o member.Options, c Config) (id identity, err error) {
	dir := disk.Dir(o.Dir)
	if err := dir.Make(); err != nil {
		return id, err
	}
	lock, err := dir.Lock()
	if err != nil {
		return id, err
	}
	defer lock.Close()

	id = identity{Name: c.Name, Ticket: rand.Text()}
	logs, _ := fs.Glob(os.DirFS(o.Dir), "log-*")
	text, err := dir.Read(identityFile)
	if err == nil {
		err = json.Unmarshal(text, &id)
	}
	switch {
	case err != nil && (len(logs) > 0 || !errors.Is(err, fs.ErrNotExist)):
		return id, fmt.Errorf("cannot tell whose data %s holds: %s: %w", o.Dir, identityFile, err)
	case id.Name != c.Name && id.ID != 0:
		return id, fmt.Errorf("%s belongs to %q, not to %q", o.Dir, id.Name, c.Name)
	case id.ID != 0:
		return id, nil
	case o.Bootstrap:
		id.Name, id.ID, id.Creator = c.Name, creatorID, true
		return id, id.save(dir)
	case c.JoinURL == "":
		return id, fmt.Errorf("%s belongs to no cluster: name a member to join, or create the cluster", o.Dir)
	}

	// Until the directory has an ID, its name may change, so that a refused name can be corrected.
	id.Name = c.Name
	if err := id.save(dir); err != nil { // A forgotten ticket would hold the ID for good.
		return id, err
	}
	for {
		retry, err := id.ask(ctx, c, layer.JSON(joinRequest{id, o.Cluster}))
		if err == nil {
			return id, id.save(dir)
		}
		if !retry {
			return id, fmt.Errorf("cannot join: %w", err)
		}
		cmp.Or(o.Log, slog.Default()).Warn("cannot join yet", "error", err)
		select {
		case <-ctx.Done():
			return id, fmt.Errorf("cannot join: %w (last attempt: %v)", context.Cause(ctx), err)
		case <-time.After(joinPause):
		}
	}
}

// ask makes one attempt to get the grant.
func (id *identity) ask(ctx context.Context, c Config, body string) (retry bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, 2*joinTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, c.JoinURL, strings.NewReader(body))
	if err != nil || request.URL.Host == "" {
		return false, errors.New("invalid Config.JoinURL: it must have the form http://HOST:PORT/PATH")
	}
	response, err := cmp.Or(c.Client, http.DefaultClient).Do(request)
	if err != nil {
		return true, err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(io.LimitReader(response.Body, maxGrantBytes))
	if err != nil {
		return true, err
	}

	var g grant
	if response.StatusCode != http.StatusOK || json.Unmarshal(text, &g) != nil || g.ID == 0 {
		return response.StatusCode/100 != 4, fmt.Errorf("%s: %s: %.200q", request.URL.Redacted(), response.Status, text)
	}
	id.grant = g
	return false, nil
}

func (id *identity) save(dir disk.Dir) error {
	return smallfile.Replace(dir, identityFile, layer.JSON(id)+"\n")
}
