package recorded_test

import _ "multipaxos/internal/testutil/testenv" // keeps a plain go test short
