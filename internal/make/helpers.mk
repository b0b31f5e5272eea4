# The Makefile includes this file, which has the checks and the shell code behind its targets.
# Use only features of GNU make 3.81, the version that macOS ships.

# Go compiles silently, so this warns of the wait if the program is missing or older than its source.
ANNOUNCE_BUILD = [ -x $(CHECKER) ] && \
	[ -z "$$(find checker fuzz impl internal -name '*.go' ! -name '*_test.go' -newer $(CHECKER))" ] || \
	echo "compiling $(CHECKER) and .bin/cluster: this takes a minute or two the first time, and after a change of the protocol" >&2

# Builds the program cluster of release BASE in the directory OLD, unless the program is there already.
OLD = .bin/base-$(BASE)
BUILD_OLD = git cat-file -e '$(BASE)^{commit}' 2>/dev/null || \
	{ echo "upgrade: release $(BASE) is not in this clone: run git fetch --unshallow" >&2; exit 2; }; \
	[ -x $(OLD)/cluster ] || { rm -rf $(OLD) && mkdir -p $(OLD)/src && git archive '$(BASE)' | tar -x -C $(OLD)/src && \
	(cd $(OLD)/src && $(GO) build -o .. ./impl/cmd/cluster) && rm -rf $(OLD)/src; }

# Go 1.21 and newer fetch the version that go.mod asks for by themselves; go env then names that one. If the download
# fails, only GOTOOLCHAIN=local reveals the installed version.
needs-go:
	@want=$$(sed -n 's/^go //p' go.mod); \
	have=$$({ $(GO) env GOVERSION || GOTOOLCHAIN=local $(GO) env GOVERSION; } 2>/dev/null | sed 's/^devel //; s/^go//'); \
	echo "$${have:-none} $$want" | awk '{ split($$1, h, "."); split($$2, w, "."); \
		if ($$1 != "none" && (h[1]+0 > w[1]+0 || h[1] == w[1] && h[2]+0 >= w[2]+0)) exit 0; \
		print "Go " $$2 " or newer is needed, found " $$1 ": install it and put it on PATH"; exit 1 }' >&2
