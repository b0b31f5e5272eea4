package vectors

import (
	"encoding/json"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/checker/tlc"
	"multipaxos/internal/testutil/testenv"
)

var all = flag.Bool("all", false, "have TLC evaluate all vectors, instead of a sample")

// TLC sees only the JSON text. It must accept the vectors, and reject a wrong one in each stage.
func TestVectorsAreStepsOfTLA(t *testing.T) {
	testenv.NeedTLC(t)
	t.Setenv("JAVA_TOOL_OPTIONS", "-Xss64m") // for the recursion over long logs
	set := generated(t)
	lines := sample(set)
	wrong := plant(t, set)

	// Each set of constants costs a start of TLC.
	groups := map[string][]string{}
	for _, line := range slices.Concat(lines, wrong) {
		groups[constantsOf(line)] = append(groups[constantsOf(line)], line)
	}
	var rejected, planted []string
	for _, constants := range slices.Sorted(maps.Keys(groups)) {
		for chunk := range slices.Chunk(groups[constants], 4000) {
			rejected = append(rejected, rejectedByTLC(t, chunk)...)
		}
	}
	for _, line := range wrong {
		planted = append(planted, decode(t, line)["name"].(string))
	}
	assert.ElementsMatch(t, planted, rejected, "TLC must reject the planted vectors, and no others")
	t.Logf("of %d vectors and %d planted ones, TLC rejects %q", len(lines), len(wrong), rejected)
}

func constantsOf(line string) string {
	_, rest, _ := strings.Cut(line, `"constants":`)
	constants, _, _ := strings.Cut(rest, "}")
	return constants
}

// sample returns a few vectors for each stage, operator and type of message. At the short size, all
// have the constants of the first scenario, and otherwise also those of the first walk.
func sample(set *byStage) (lines []string) {
	each, constants := 40, map[string]bool{constantsOf(set[acceptor][0].line): true}
	if !testenv.AtLeast(testenv.CI) {
		each = 4
	}
	for _, vectors := range set {
		kinds := map[string][]string{}
		for _, v := range vectors {
			if *all || strings.HasPrefix(v.name, "walk-0/") {
				constants[constantsOf(v.line)] = true
			}
			if constants[constantsOf(v.line)] {
				kinds[v.cause()] = append(kinds[v.cause()], v.line)
			}
		}
		for _, kind := range slices.Sorted(maps.Keys(kinds)) {
			slices.Reverse(kinds[kind]) // The sample then begins with a vector that has large numbers.
			for i, line := range kinds[kind] {
				if *all || i%(len(kinds[kind])/each+1) == 0 {
					lines = append(lines, line)
				}
			}
		}
	}
	return lines
}

// plant returns wrong copies of vectors.
func plant(t *testing.T, set *byStage) (lines []string) {
	constants := constantsOf(set[acceptor][0].line)
	add := func(s stage, with, mistake string, edit func(v object)) {
		i := slices.IndexFunc(set[s], func(v vector) bool {
			return strings.Contains(v.line, with) && constantsOf(v.line) == constants
		})
		require.GreaterOrEqual(t, i, 0, "no vector of %s has %s", stageNames[s], with)
		v := decode(t, set[s][i].line)
		v["name"] = fmt.Sprintf("%s: %s %s", stageNames[s], v["name"], mistake)
		edit(v)
		line, err := json.Marshal(v)
		require.NoError(t, err)
		lines = append(lines, string(line))
	}
	for s := range stage(len(stageNames)) {
		add(s, `"post":{"`, "changes nothing", func(v object) { v["post"] = object{} })
	}
	add(acceptor, `"out":[{`, "sends nothing", func(v object) { v["out"] = []any{} })
	add(replica, `"answers":[{`, "answers nobody", func(v object) { v["answers"] = []any{} })

	// An action allows this step, but with another choice.
	add(membership, `"BootstrapSendJoin"`, "names another peer", func(v object) { v["choice"] = object{"peer": 9} })
	// The operator gives this result, but no action allows it.
	add(acceptor, `"Prepare"`, "is for another node", func(v object) { v["input"].(object)["m"].(object)["to"] = 9 })
	return lines
}

// rejectedByTLC returns the names of the vectors that TLC does not report as steps. All must have
// the same constants.
func rejectedByTLC(t *testing.T, lines []string) (names []string) {
	m := &module{names: map[string]string{}}
	var vectors []any
	constants := object{"LastVector": len(lines)}
	options := map[string][]any{} // the values of each input and choice
	for _, line := range lines {
		v := decode(t, line)
		names = append(names, v["name"].(string))
		maps.Copy(constants, v["constants"].(object))
		for _, part := range []string{"input", "choice"} {
			for key, value := range v[part].(object) {
				options[key] = append(options[key], value)
			}
		}
		vectors = append(vectors, v)
	}
	maps.Copy(constants, object{"Commands": options["c"], "Reads": options["number"],
		"BatchSizes": options["batch"], "Windows": options["window"]})

	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata")))
	library, err := filepath.Abs(testenv.Path("spec"))
	require.NoError(t, err)
	run := tlc.Model{Module: filepath.Join(dir, "Data.tla"), Config: filepath.Join(dir, "Vectors.cfg"),
		Workers: 1, Short: true, Defines: []string{"TLA-Library=" + library}}
	config, err := os.ReadFile(run.Config)
	require.NoError(t, err)
	for _, name := range slices.Sorted(maps.Keys(constants)) {
		fmt.Fprintf(m, "Data%s == %s\n", name, m.value(name, constants[name]))
		config = fmt.Appendf(config, "    %s <- Data%[1]s\n", name)
	}
	fmt.Fprintf(m, "DataVector(i) == %s[i]\n", m.value("vectors", vectors))
	require.NoError(t, os.WriteFile(run.Config, config, 0o644))
	text := "---- MODULE Data ----\nEXTENDS Vectors\n" + m.String() + "====\n"
	require.NoError(t, os.WriteFile(run.Module, []byte(text), 0o644))

	run.Output = func(line string) {
		var number int
		if _, err := fmt.Sscanf(line, `<<"step", %d>>`, &number); err == nil {
			names[number-1] = ""
		}
	}
	result, err := tlc.Run(t.Context(), run)
	names = slices.DeleteFunc(names, func(name string) bool { return name == "" })
	require.NoError(t, err, "the first vector that TLC has not accepted is %s", names[:min(1, len(names))])
	require.Equal(t, tlc.Passed, result.Verdict)
	return names
}

// A module defines each distinct value once, because parsing takes most of TLC's time.
type module struct {
	strings.Builder
	names map[string]string
}

// value returns the TLA+ for a JSON value that has the given key in its object.
func (m *module) value(key string, v any) string {
	var items []string
	switch v := v.(type) {
	case nil:
		return "None"
	case bool:
		return strings.ToUpper(strconv.FormatBool(v))
	case string:
		return strconv.Quote(v)
	case []any:
		for _, item := range v {
			items = append(items, m.value("", item))
		}
		if isVotesOfMember := isNumber(key); isVotesOfMember || key == "machine" || key == "vectors" {
			return m.define("<<" + strings.Join(items, ",") + ">>")
		}
		return m.define("{" + strings.Join(items, ",") + "}")
	case object:
		table := "Empty"
		for _, key := range slices.Sorted(maps.Keys(v)) {
			if isNumber(key) {
				table = m.define(fmt.Sprintf("%s :> %s @@ %s", key, m.value(key, v[key]), table))
			} else {
				items = append(items, key+"|->"+m.value(key, v[key]))
			}
		}
		if items == nil {
			return table
		}
		return m.define("[" + strings.Join(items, ",") + "]")
	}
	return fmt.Sprint(v)
}

func (m *module) define(text string) string {
	if m.names[text] == "" {
		m.names[text] = fmt.Sprint("D", len(m.names))
		fmt.Fprintf(m, "%s == %s\n", m.names[text], text)
	}
	return m.names[text]
}

func isNumber(key string) bool { return key != "" && '0' <= key[0] && key[0] <= '9' }
