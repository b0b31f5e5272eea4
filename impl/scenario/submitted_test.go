package scenario

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// problemsOf plays a line between two commands, of which the first is decided and has its response.
func problemsOf(line string) []Problem {
	_, problems := Play(`# Mine.

cluster 3
bootstrap
invoke N1 c1#1 "add x 5"
read N2 "get x"
settle
` + line + "\nquietly 2 times invoke N2 c2#1 `add y 1`" + `
inject N3->N1 Propose slot=9 c3#1@N3 "add z 1"
leave all
----
`)
	return problems
}

func TestDenialThatCannotFailIsInvalid(t *testing.T) {
	for line, want := range map[string]string{
		`expect no chosen "ad x 5"`:                                    `never submits the command "ad x 5"`,
		`expect no chosen "admit N3"`:                                  `never submits the command`,
		`expect no chosen "x=5"`:                                       `never submits the command`,
		`expect no sent Accept "get x"`:                                `never submits the command`,
		`expect no sent "ad x 5"`:                                      `never submits the command`,
		`expect no Accept "x=5"`:                                       `never submits the command`,
		`expect N1 no Acceptor accepted={2:(1,N1) "ad x 5"}`:           `never submits the command`,
		`2 times expect N1 no Commander "ad x 5"`:                      `never submits the command`,
		`expect no answer c11#1`:                                       `never submits c11#1`,
		`expect no chosen c1#2@N1`:                                     `never submits c1#2`,
		`expect N1 no Requester c9#1`:                                  `never submits c9#1`,
		`expect no answer read 2`:                                      `has no read 2`,
		`expect no chosen c1#1 "add y 1"`:                              `never submits c1#1 with the command "add y 1"`,
		`expect no sent Accept "add x 5" c3#1@N3`:                      `never submits c3#1 with the command "add x 5"`,
		`expect N1 no Acceptor accepted={2:(1,N1) c1#1@N1 "add y 1"}`:  `never submits c1#1 with the command`,
		`expect no chosen c1#1@N2`:                                     `never submits c1#1@N2`,
		`expect no answer c1#1 "add x 5"`:                              `is the input of a call`,
		`expect no answer read 1 "get x"`:                              `is the input of a call`,
		`expect N1 no Replica voters=[N1 N1]`:                          `name each item once`,
		`expect N1 no Acceptor accepted={3:(1,N1) noop 2:(1,N1) noop}`: `slots in ascending order`,
	} {
		if problems := problemsOf(line); assert.Len(t, problems, 1, line) {
			assert.True(t, problems[0].Misread(), line)
			assert.Equal(t, 8, problems[0].Line, line)
			assert.ErrorContains(t, problems[0].Err, want, line)
		}
	}
}

func TestDenialWithoutWordsDeniesEveryEvent(t *testing.T) {
	for _, keyword := range eventKeywords {
		if problems := problemsOf("expect no " + keyword); assert.Len(t, problems, 1, keyword) {
			assert.False(t, problems[0].Misread(), keyword)
		}
		_, problems := Play("# Mine.\n\ncluster 3\nexpect no " + keyword + "\n----\n")
		assert.Empty(t, problems, keyword)
	}
}

// The checkers would blame the protocol for such a request, or refuse the history without a line.
func TestRequestOutOfRangeIsInvalid(t *testing.T) {
	for _, line := range []string{
		`invoke N1 c9223372036854775808#1 "add x 1"`,
		`invoke N1 c5#9223372036854775808 "add x 1"`,
		`inject N1->N2 Decision slot=3 c5#0@N2 "add x 1"`,
	} {
		if problems := problemsOf(line); assert.Len(t, problems, 1, line) {
			assert.True(t, problems[0].Misread(), line)
			assert.Equal(t, 8, problems[0].Line, line)
		}
	}
	assert.Empty(t, problemsOf(`invoke N1 c9223372036854775807#9223372036854775807 "add x 1"`))
}

func TestRepeatedReadsAreCounted(t *testing.T) {
	s := findSubmitted("read N1 `get x`\nquietly 2 times 3 times read N2 `get x`\n999999999999 times read N1 `get x`")
	assert.Equal(t, 1+6+maxSteps, s.reads)
}

func TestTrueDenialKeepsItsVerdict(t *testing.T) {
	for _, line := range []string{
		`expect no chosen "add y 1"`, `expect no sent c2#1`, `expect no answer c2#1`, `expect no sent c3#1 "add z 1"`,
		`expect no chosen slot=3 "add x 5"`, `expect no answer c1#1 "x=6"`,
		`expect no answer read 1 "x=6"`, `expect no chosen c2#1@N2`, `expect no chosen c3#1@N3`,
		`expect N1 no Acceptor c1#1 "add x 5" c2#1 "add y 1"`, `expect N1 no Replica "x=6" c1#1`,
		`expect N1 no Replica "x=6"`, `expect N1 no Replica machine="x=6"`, `expect N1 no "x=6"`,
	} {
		assert.Empty(t, problemsOf(line), line)
	}
}
