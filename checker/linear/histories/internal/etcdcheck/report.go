// Package etcdcheck checks what the clients of an etcd cluster saw against a model of etcd.
//
// There is one model (store.go) and one search (search.go). A report passes only if the search
// finds an order of the requests that respects real time, and in which the model gives every field
// of every response and every watch event. Package histories reads reports from their files.
package etcdcheck

import (
	"cmp"
	"slices"

	"multipaxos/checker/linear"
)

// A Report holds the requests and watches of all clients.
type Report struct {
	Operations []*Operation
	Watches    []*Watch

	// Initial holds the keys that exist at the start. If it is nil, the store is presumed empty.
	Initial map[string]Value

	// Partial allows what the report cannot confirm: that leases expire or predate it, and whatever
	// responses say about revisions before its start.
	Partial bool

	// These are set if the responses omit that field of all keys. Older reports have no versions.
	NoVersions, NoModRevisions bool

	// NoCreations is set if no watch event says whether it has created its key.
	NoCreations bool
}

// An Operation is a request and its response.
type Operation struct {
	Client       uint64
	Call, Return int64 // Call and Return are times on a clock that all clients share.
	Line         linear.Line
	Request      Request
	Response     *Response // Response is nil if the request may take effect at any later time, or never.

	recorded linear.Operation // the same, in the terms of package linear
	expiry   bool             // no client sent it; see withExpiries
}

// A Kind is the type of a request, or of a step of a transaction.
type Kind uint8

// The kinds. Puts and deletes are steps; etcd's reports record them as transactions.
const (
	Range Kind = iota + 1
	Txn
	Grant
	Revoke
	Compact
	Put
	Delete
)

// A Request is a call of etcd's API. A Range has its one step in Then.
type Request struct {
	Kind       Kind
	Revision   int64 // Revision is what a Compact keeps or a Range reads. A Range of 0 reads the latest.
	Lease      int64 // Lease is the lease of a Grant or Revoke. A Grant without a response has 0.
	Conditions []Condition
	Then, Else []Step
}

// A Condition compares the version of a key if Version is positive, and otherwise its ModRevision.
// Both are 0 for a key that does not exist.
type Condition struct {
	Key                  string
	ModRevision, Version int64
}

// A Step is a Range, Put or Delete.
type Step struct {
	Kind     Kind
	KeysOnly bool   // KeysOnly makes a Range return empty values.
	Key      string // Key is also the start of a Range.
	End      string // End is the first key after a Range. Empty means only Key; "\x00" means no end.
	Limit    int64  // Limit, if positive, is the largest number of keys that a Range returns.
	Value    Value
	Lease    int64
}

func (s Step) writes() bool { return s.Kind != Range }

// A Value is the value of a key. Reports abbreviate a long one by its hash.
type Value struct {
	Text string
	Hash uint32
}

// A Refusal is an error that says that a request had no effect, and why.
type Refusal uint8

// The refusals. The zero Refusal is success.
const (
	Compacted Refusal = iota + 1
	FutureRevision
	LeaseNotFound
)

// A Response is the outcome of a request.
type Response struct {
	Refusal  Refusal
	Failed   bool  // Failed is set if a condition was false.
	Revision int64 // Revision is that of the store afterwards. It is 0 for a refusal and a Compact.
	Results  []Result

	NoRevision, NoResults bool // These are set if the report omits that field.
}

// A Result is the outcome of a step.
type Result struct {
	KeyValues []KeyValue
	Count     int64 // Count is the number of keys in the range, whatever the limit.
	Deleted   int64
	NoCount   bool // NoCount is set if the report omits Count.
}

// A KeyValue is a key that exists. ModRevision wrote it, for the Version-th time since its
// creation.
type KeyValue struct {
	Key                  string
	Value                Value
	ModRevision, Version int64
}

// explains reports whether the model's response agrees with every field of a recorded one.
func (r *Response) explains(got *Response) bool {
	return r.Refusal == got.Refusal && r.Failed == got.Failed && (got.NoRevision || r.Revision == got.Revision) &&
		(got.NoResults || slices.EqualFunc(r.Results, got.Results, Result.explains))
}

func (r Result) explains(got Result) bool {
	return (got.NoCount || r.Count == got.Count) && r.Deleted == got.Deleted &&
		slices.Equal(r.KeyValues, got.KeyValues)
}

// hasRevision reports whether there is a response that names the revision of the store.
func (o *Operation) hasRevision() bool {
	return o.Response != nil && o.Response.Refusal == 0 && !o.Response.NoRevision && o.Request.Kind != Compact
}

// steps returns the steps that a request executed or, without a response, may have executed.
func (o *Operation) steps() []Step {
	switch {
	case o.Response == nil:
		return slices.Concat(o.Request.Then, o.Request.Else)
	case o.Response.Refusal != 0:
		return nil
	case o.Response.Failed:
		return o.Request.Else
	}
	return o.Request.Then
}

// writes reports whether the response of a transaction says that it created a revision.
func (o *Operation) writes() bool {
	return slices.ContainsFunc(o.steps(), func(s Step) bool { return s.Kind == Put }) ||
		slices.ContainsFunc(o.Response.Results, func(r Result) bool { return r.Deleted != 0 })
}

// readOnly reports whether the response says that the request changed nothing.
func (o *Operation) readOnly() bool {
	if o.Response.NoResults {
		return !slices.ContainsFunc(o.steps(), Step.writes)
	}
	return o.Response.Refusal != 0 || o.Request.Kind == Range || o.Request.Kind == Txn && !o.writes()
}

// Keys returns the keys that a request names singly, or that a response contains.
func (r *Report) Keys() map[string]bool {
	keys := map[string]bool{}
	for _, o := range r.Operations {
		for _, c := range o.Request.Conditions {
			keys[c.Key] = true
		}
		for _, step := range slices.Concat(o.Request.Then, o.Request.Else) {
			if step.End == "" {
				keys[step.Key] = true
			}
		}
		if o.Response != nil {
			for _, result := range o.Response.Results {
				for _, kv := range result.KeyValues {
					keys[kv.Key] = true
				}
			}
		}
	}
	return keys
}

// withExpiries returns a copy of the report in which each lease may expire after its first use.
// That has the effect of a Revoke without a response.
func (r *Report) withExpiries() *Report {
	extended, used := *r, map[int64]bool{0: true}
	extended.Operations = nil
	for _, o := range r.Operations {
		extended.Operations = append(extended.Operations, o)
		for _, step := range o.steps() {
			if !used[step.Lease] {
				used[step.Lease] = true
				extended.Operations = append(extended.Operations,
					&Operation{Request: Request{Kind: Revoke, Lease: step.Lease}, recorded: o.recorded, expiry: true})
			}
		}
	}
	return &extended
}

// History converts the report into a history whose Search checks it. The operations of each client
// must not overlap.
func (r *Report) History(name string) *linear.History {
	// Equal times count as concurrent, except for consecutive operations of one client.
	const call, response, nextCall = 0, 1, 2
	type moment struct {
		time      int64
		rank      uint8
		isCall    bool
		operation *Operation
	}
	slices.SortStableFunc(r.Operations, func(a, b *Operation) int {
		return cmp.Or(cmp.Compare(a.Client, b.Client), cmp.Compare(a.Call, b.Call))
	})
	moments := make([]moment, 0, 2*len(r.Operations))
	for i, o := range r.Operations {
		begin, end := moment{o.Call, call, true, o}, moment{o.Return, response, false, o}
		if i > 0 && r.Operations[i-1].Client == o.Client && r.Operations[i-1].Return == o.Call {
			if begin.rank = nextCall; o.Return == o.Call {
				end.rank = nextCall
			}
		}
		o.recorded = linear.Operation{Client: o.Client, Seq: uint64(i) + 1, Input: o.Request.String(),
			Return: linear.Infinity}
		moments = append(moments, begin, end)
	}
	slices.SortStableFunc(moments, func(a, b moment) int {
		return cmp.Or(cmp.Compare(a.time, b.time), cmp.Compare(a.rank, b.rank))
	})

	h := &linear.History{Machine: "etcd", Name: name, Search: r.search,
		Events: make([]linear.Event, len(moments)), Lines: make([]linear.Line, len(moments))}
	r.Operations = r.Operations[:0] // The search needs them in order of invocation.
	for i, m := range moments {
		o := m.operation
		e := linear.Event{Kind: linear.Abandon, Client: o.Client, Seq: o.recorded.Seq}
		switch {
		case m.isCall:
			e.Kind, e.Input, o.recorded.Call = linear.Call, o.recorded.Input, int64(i)
			r.Operations = append(r.Operations, o)
		case o.Response != nil:
			o.recorded.Output, o.recorded.Return = o.Request.describe(o.Response), int64(i)
			e.Kind, e.Output = linear.Return, o.recorded.Output
		}
		h.Events[i], h.Lines[i] = e, o.Line
	}
	return h
}
