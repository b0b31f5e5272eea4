package etcdcheck

import (
	"maps"
	"slices"

	"multipaxos/checker/linear"
)

// Many writes without a response can make a search give up although none of them matters to the
// response that fails. This file reduces a report to what it says about one key. Every order that
// explains the report also explains the reduction, so a reduction can prove only a violation.

// otherWrite stands for any write of other keys: it creates a revision. A report is UTF-8, so it
// cannot contain this key.
var otherWrite = Step{Kind: Put, Key: "\xff"}

// search implements linear.Search.
func (r *Report) search(steps int) linear.SearchResult {
	if r.Partial {
		r = r.withExpiries()
	}
	// The reductions precede the long search, which may take all the time that there is.
	if result, gaveUp := r.searchWhole(steps / 16); !gaveUp {
		return result
	}
	if result := r.RefuteByKey(steps / 4); result.Verdict == linear.Violation {
		return result
	}
	result, _ := r.searchWhole(steps)
	return result
}

// RefuteByKey searches the reductions to as many keys as the steps allow. History must have been
// called. The verdict is Violation or Unknown.
func (r *Report) RefuteByKey(steps int) linear.SearchResult {
	isAbridged := func(o *Operation) bool {
		return o.Response != nil && (o.Response.NoRevision || o.Response.NoResults)
	}
	if slices.ContainsFunc(r.Operations, isAbridged) || collectFacts(r).mayHaveUnlistedKeys() {
		return linear.SearchResult{}
	}

	keys := slices.Sorted(maps.Keys(r.Keys()))
	keys = keys[:min(len(keys), 1+steps/(stepsPerItem*len(r.Operations)))]
	for _, key := range keys {
		if result, _ := r.reduceTo(key).searchWhole(steps / len(keys)); result.Verdict == linear.Violation {
			// The order is not one of the report's own requests, so it is not drawn.
			return linear.SearchResult{Verdict: linear.Violation, Counterexample: result.Counterexample}
		}
	}
	return linear.SearchResult{}
}

// reduceTo returns the reduction to a key. It has no watches, conditions, leases or compactions.
func (r *Report) reduceTo(key string) *Report {
	reduced := &Report{Initial: map[string]Value{}, NoVersions: r.NoVersions, NoModRevisions: r.NoModRevisions}
	value, mayBeLeased := r.Initial[key]
	if mayBeLeased {
		reduced.Initial[key] = value
	}
	for _, o := range r.Operations {
		for _, step := range o.steps() {
			mayBeLeased = mayBeLeased || step.Key == key && step.Lease != 0
		}
	}

	for _, o := range r.Operations {
		allow := func(step Step) {
			step.Lease = 0
			reduced.Operations = append(reduced.Operations,
				&Operation{Request: Request{Kind: Txn, Then: []Step{step}}, recorded: o.recorded})
		}
		switch {
		case o.Request.Kind == Revoke:
			allow(otherWrite)
			if mayBeLeased {
				allow(Step{Kind: Delete, Key: key})
			}
		case o.Response == nil && slices.ContainsFunc(o.steps(), Step.writes):
			allow(otherWrite)
			for _, step := range o.steps() { // etcd rejects a branch that writes a key twice.
				if step.writes() && step.Key == key {
					allow(step)
				}
			}
		case o.hasRevision() && len(o.Response.Results) == len(o.steps()):
			reduced.Operations = append(reduced.Operations, o.reduceTo(key))
		}
	}
	return reduced
}

// reduceTo keeps the revision of a response, and the executed steps that concern a key.
func (o *Operation) reduceTo(key string) *Operation {
	reduced := *o
	reduced.Request = Request{Kind: Txn}
	reduced.Response = &Response{Revision: o.Response.Revision}
	keep := func(step Step, result Result) {
		reduced.Request.Then = append(reduced.Request.Then, step)
		reduced.Response.Results = append(reduced.Response.Results, result)
	}

	for i, step := range o.steps() {
		result := o.Response.Results[i]
		found := slices.DeleteFunc(slices.Clone(result.KeyValues), func(kv KeyValue) bool { return kv.Key != key })
		covers := step.Key == key && step.End == "" || step.Key <= key && (key < step.End || step.End == "\x00")
		reachesLimit := step.Limit > 0 && int64(len(result.KeyValues)) >= step.Limit
		switch {
		case covers && step.writes():
			step.Lease = 0
			keep(step, result)
		case covers && (len(found) > 0 || !reachesLimit):
			keep(Step{Kind: Range, Key: key, KeysOnly: step.KeysOnly}, Result{KeyValues: found, NoCount: true})
			reduced.Request.Kind, reduced.Request.Revision = o.Request.Kind, o.Request.Revision
		}
	}
	if o.writes() && !reduced.writes() {
		keep(otherWrite, Result{})
	}
	return &reduced
}
