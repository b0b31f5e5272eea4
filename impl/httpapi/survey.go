package httpapi

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"
)

// This file finds the name of a Client's cluster, if Client.Cluster is empty. One endpoint must not
// decide that, because a node of another cluster may have taken over its address.

// surveyPatience is how long a survey without a majority waits after its first answer.
const surveyPatience = time.Second

var errSeveralClusters = errors.New("the endpoints belong to different clusters")

// A survey asks all endpoints for their cluster's name. The calls of a Client share it. It does not
// end with the call that has begun it, or a short deadline would let the quickest endpoint decide.
type survey struct {
	done     chan struct{}
	outdated atomic.Bool // the next attempt needs a new survey

	// These fields are valid once done is closed.
	cluster  clusterName
	err      error            // wraps errSeveralClusters
	failures map[string]error // by endpoint
}

// clusterFor returns the name for an attempt at a server. It fails in place of that attempt if it
// has just seen the server fail, so that a call does not wait for a silent server twice.
func (c *Client) clusterFor(ctx context.Context, server string, timeout time.Duration) (clusterName, error) {
	if c.Cluster != "" || !slices.Contains(c.Endpoints, server) { // Send takes a server of any cluster.
		return clusterName{text: c.Cluster}, nil
	}
	if err := ctx.Err(); err != nil {
		return clusterName{}, err
	}
	s, waits := c.currentSurvey(ctx, timeout)
	if !waits {
		return s.cluster, nil
	}
	select {
	case <-s.done:
		if s.err != nil {
			return clusterName{}, s.err
		}
		return s.cluster, s.failures[server]
	case <-ctx.Done():
		return clusterName{}, fmt.Errorf("too few endpoints have named their cluster: %w", ctx.Err())
	}
}

// currentSurvey returns a survey that has found a name, or else one for which the caller must wait.
func (c *Client) currentSurvey(ctx context.Context, timeout time.Duration) (s *survey, waits bool) {
	stateMu.Lock()
	defer stateMu.Unlock()
	if s = c.survey; s != nil {
		select {
		case <-s.done:
		default:
			waits = true
		}
	}
	if !slices.Equal(c.surveyed, c.Endpoints) {
		if waits || !slices.ContainsFunc(c.Endpoints, func(e string) bool { return slices.Contains(c.surveyed, e) }) {
			s = nil
		}
		c.surveyed = slices.Clone(c.Endpoints)
	}
	if s == nil || s.outdated.Load() {
		s, waits = &survey{done: make(chan struct{}), failures: map[string]error{}}, true
		go s.run(context.WithoutCancel(ctx), c.httpClient(), c.surveyed, timeout)
	}
	c.survey = s
	return s, waits
}

func (s *survey) run(ctx context.Context, client *http.Client, servers []string, timeout time.Duration) {
	defer close(s.done)
	named := s.collect(ctx, client, servers, timeout)
	isAnswered := len(named) > 0
	for name, at := range named {
		if 2*len(at) > len(servers) {
			s.cluster = clusterName{text: name}
			return
		}
	}

	delete(named, "") // A member without a name serves any cluster's requests, so it contradicts none.
	var claims []string
	for _, name := range slices.Sorted(maps.Keys(named)) {
		s.cluster.text = name
		claims = append(claims, fmt.Sprintf("%.80q at %s", name, strings.Join(named[name], " and ")))
	}
	if len(claims) > 1 {
		s.err = fmt.Errorf("%w: %s; set Client.Cluster", errSeveralClusters, strings.Join(claims, ", "))
	}
	s.cluster.refused = &s.outdated
	s.outdated.Store(s.err != nil || !isAnswered)
}

// collect returns the servers that have answered with each name. It returns as soon as a majority
// agrees, so that a dead server delays nobody.
func (s *survey) collect(ctx context.Context, client *http.Client, servers []string, timeout time.Duration) (
	named map[string][]string) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	type answer struct {
		server, name string
		err          error
	}
	answers := make(chan answer, len(servers))
	for _, server := range servers {
		go func() {
			name, err := askName(ctx, client, server)
			answers <- answer{server, name, err}
		}()
	}

	named = map[string][]string{}
	var patience <-chan time.Time
	for range servers {
		select {
		case <-patience:
			return named
		case a := <-answers:
			switch {
			case a.err == nil:
				if named[a.name] = append(named[a.name], a.server); 2*len(named[a.name]) > len(servers) {
					return named
				}
				if patience == nil {
					patience = time.After(surveyPatience)
				}
			case a.err != errStatusDenied:
				s.failures[a.server] = a.err
			}
		}
	}
	return named
}

// errStatusDenied is a status 4xx for GET /status. It is no failure of the server: the call's own
// request gets the reason, such as a missing certificate, or passes a proxy that hides that route.
var errStatusDenied = errors.New("the server denies its status")

// askName returns the name of a server's cluster, which is empty if its member has none.
func askName(ctx context.Context, client *http.Client, server string) (string, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, routeURL(server, "/status"), nil)
	if err != nil {
		return "", err
	}
	response, err := doWithoutRedirect(client, request)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()

	name := response.Header.Get(ClusterHeader)
	switch {
	case response.StatusCode == http.StatusOK && response.Header.Get(nodeHeader) == "":
		return "", lacksNodeHeader(server)
	case response.StatusCode == http.StatusOK || name != "":
		_, _ = io.CopyN(io.Discard, response.Body, maxErrorSize) // The call then reuses the connection.
		return name, nil
	case response.StatusCode/100 == 4:
		return "", errStatusDenied
	}
	// Many calls share this error, so it must not be a *Refusal, which retry changes.
	return "", errors.New(readError(server, response).Error())
}
