# The Makefile includes this file, which makes its targets faster.

# Tests and the compiler allocate mostly short-lived garbage. They collect it less often, and keep free pages until the
# kernel needs them. The targets whose programs have little live data collect even later, but within a lower limit.
SMALL_HEAPS = build demo-run $(if $(PARTS)$(LATER_LEVELS),,check)
LARGE_HEAPS = playground $(if $(PARTS)$(LATER_LEVELS),check) check-deep check-release check-long proof test race race-models race-real
$(SMALL_HEAPS): export GOGC ?= 1000
$(SMALL_HEAPS): export GOMEMLIMIT ?= 768MiB
$(LARGE_HEAPS): export GOGC ?= 400
$(LARGE_HEAPS): export GOMEMLIMIT ?= 4GiB
$(SMALL_HEAPS) $(LARGE_HEAPS): export GODEBUG ?= madvdontneed=0

# An edit of the protocol makes Go compile it and its importers again. Without inlining, that takes a fifth less time,
# and they run only a little slower. The other packages keep the usual flags, and so come from the cache.
IMPORTERS = $(shell $(GO) list -deps -f '{{.ImportPath}} {{.Deps}}' ./fuzz/internal/cmd/try | grep impl/paxos | cut -d ' ' -f 1)
QUICK_RUN = GOGC=400 $(GO) run $(foreach p,$(IMPORTERS),'-gcflags=$p=-l -dwarf=false')
