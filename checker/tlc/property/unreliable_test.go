package property

import (
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"multipaxos/internal/testutil/testenv"
)

const helpers = `OfType(type) == {m \in msgs : m.type = type}
Kind(m) == m.type
LOCAL Flags == [Nodes -> BOOLEAN]
LOCAL Largest == 2147483647
Other == OfType("Accept") = {}
`

// refusal returns why the property A has no verdict, or "". The property Other must keep its own.
func refusal(t *testing.T, text string) string {
	dir := specWith(t, `NobodyLearns == [type |-> "Accept", slot |-> 1].type \in {"Promised"} \/ m.type = "Told"`)
	s, err := Find(dir, writeModule(t, t.TempDir(), "Own", helpers+text))
	require.NoError(t, err)
	require.NotEmpty(t, s.Properties, text)
	require.Equal(t, "Other", s.Properties[0].Name, text)
	for _, d := range s.Skipped {
		if d.Name == "A" {
			require.True(t, s.HasUnreliable() && s.HasUnsupported(), text)
			require.Len(t, s.Properties, 1, text)
			return d.Reason
		}
	}
	require.Equal(t, "A", s.Properties[len(s.Properties)-1].Name, text)
	return ""
}

func TestComparisonWithAnUnknownTypeHasNoVerdict(t *testing.T) {
	placeholder := regexp.MustCompile(`\bT\b`)
	for _, form := range []string{
		`A == \A m \in msgs : m.type = T => m.slot < 0`,
		`A == \A m \in msgs : T # m.type`,
		`A == \A m \in msgs : (m["type"]) /= (T)`,
		`A == \A m \in msgs : m.type \in {"Accept", T}`,
		`A == \A m \in msgs : m.type \notin {"Accept"} \cup {T}`,
		`A == \A m \in msgs : CASE m.type = T -> FALSE [] OTHER -> TRUE`,
		`A == \A m \in msgs : m.type = IF m.to = 1 THEN "Accept" ELSE T`,
		`A == \A m \in msgs : LET t == m.type IN t # T`,
		`A == \A m \in msgs : Kind(m) # T`,
		`A == \A s, t \in {T} : \A m \in msgs : m.type # s`,
		`A == \A m \in msgs : IF (m.type) = T THEN FALSE ELSE TRUE`,
		`A == OfType(T) = {}`,
		`A == {Cardinality(OfType(t)) : t \in {T}} = {0}`,
		`A == T \notin {m.type : m \in msgs}`,
		`A == {m.type : m \in msgs' \ msgs} \cap {T} = {}`,
		`A == [type |-> T, from |-> 1, to |-> 2, disk |-> 1] \notin msgs`,
		`A == LET Count(n, t) == Cardinality(OfType(t)) + n IN Count(1, T) = 1`,
		`LOCAL Kinds == {T}  A == \A m \in msgs : m.type \notin Kinds`,
	} {
		assert.Empty(t, refusal(t, placeholder.ReplaceAllString(form, `"Told"`)), form)
		for _, wrong := range []string{`"Acept"`, `"accept"`, `"slot"`, `"Promised"`} {
			assert.Contains(t, refusal(t, placeholder.ReplaceAllString(form, wrong)), "has "+wrong+" for the type",
				form)
		}
	}
}

func TestTypesOfTheSpecification(t *testing.T) {
	s, err := Find(testenv.Path("spec"), writeModule(t, t.TempDir(), "Own", `A == \A m \in msgs : m.type # "Voted"`))
	require.NoError(t, err)
	assert.Contains(t, s.Notes(), `the types are "Accept", "Accepted", "Active", "Ask", "Decision", `+
		`"Join", "Preempted", `+
		`"Prepare", "Promise", "Propose", "Told", "Welcome"`+"\n")
}

func TestFormThatTLCGetsWrongHasNoVerdict(t *testing.T) {
	for formula, want := range map[string]string{
		`[S -> {1}] = [S -> {2}]`:  "[S -> T]",
		`([S -> BOOLEAN]) # Flags`: "[S -> T]",

		`[f EXCEPT !.a = LET Old(q) == @ + q IN [g EXCEPT !.a = Old(0)].a].a = 1`:              "has @",
		`LET Apply(F(_)) == [g EXCEPT !.a = F(0)] IN [f EXCEPT !.a = Apply(LAMBDA q : @)] = f`: "has @",

		`LET f == (9 :> 0) @@ (1 :> 1) IN PrintT(f) /\ f[9] > 0`:                   "calls PrintT",
		`LET F(n) == LET k == 9 IN k :> 0 @@ n :> 1 IN Print(<<"f", F(1)>>, TRUE)`: "calls Print",
		`ENABLED (x' = SelectSeq(x, Test))`:                                        "has ENABLED",
		`IsFiniteSet([DOMAIN x -> Nat])`:                                           "calls IsFiniteSet",
		`IsFiniteSet([a : S, b : Int])`:                                            "calls IsFiniteSet",
		`\A i \in x .. 2147483647 : i > 0`:                                         "interval",
		`Largest - 1 .. Largest \subseteq S`:                                       "interval",
	} {
		assert.Contains(t, refusal(t, "A == "+formula), want, formula)
	}
}

func TestSimilarFormsKeepTheirVerdicts(t *testing.T) {
	for _, formula := range []string{
		`\A r \in {[type |-> "mine"]} : r.type = "mine"`,
		`\A m \in msgs : (IF m.type = "Accept" THEN "read" ELSE "write") \in {"read", "write"}`,
		`(\A t \in {"a"} : t # "b") /\ (\A t \in {"Accept"} : OfType(t) = {})`,
		`\A m \in msgs : m.type = "Accept" => "slot" \in DOMAIN m /\ m["slot"] > 0`,
		`\A m \in msgs : Assert(m.type # "Told", "told")`,
		`LET Phase(t) == IF t = "Accept" THEN "two" ELSE "one" IN \A m \in msgs : Phase(m.type) \in {"one", "two"}`,
		`\A m \in msgs : m.type # "Acc" \o "ept" /\ "an " \o m.type # "an Accept" /\ "Told!" # m.type \o "!"`,
		`LET Any(S) == IF S = {} THEN "none" ELSE Kind(CHOOSE m \in S : TRUE) IN Any(msgs) # "none"`,
		`LET Is(a, b) == a = b IN \A m \in msgs : Is(m.type, "Accept") => ~Is("read", "write")`,

		`x \in Flags /\ y \in ([Nodes -> BOOLEAN]) /\ z \in UNION {[S -> BOOLEAN] : S \in SUBSET Nodes}`,
		`\A f, g \in Flags : f = g \/ [n \in Nodes |-> f[n]] # [g EXCEPT ![1] = TRUE]`,
		`[f EXCEPT !.a = LET d == 1 IN @ + d] = [g EXCEPT !.a = 1]`,
		`[f EXCEPT !.a = LET old == @  Old(q) == old + q IN [g EXCEPT !.a = Old(@)].a] = f`,
		`LET Up(h) == [h EXCEPT !.a = @ + 1] IN Up(f) = [f EXCEPT !.a = 2]`,
		`[f EXCEPT !.a = SelectSeq(@, LAMBDA x : x # Head(@))] = f`,
		`LET f == (9 :> 0) @@ (1 :> 1) IN PrintT(<<"value", f[9]>>)`,
		`PrintT(<<"slot", x>>) /\ ENABLED (x' = 1)`,
		`IsFiniteSet({s \in DOMAIN x : s \in Nat}) /\ IsFiniteSet(Flags) /\ IsFiniteSet(S \cap Nat)`,
		`x \in y .. Largest /\ z \in [Nodes -> 0 .. 2147483647]`,
	} {
		assert.Empty(t, refusal(t, "A == "+formula), formula)
	}
}

// TLC reports syntax errors, but only after the forms have been examined.
func TestAnyTokensCanBeExamined(t *testing.T) {
	words := strings.Fields(`A B x type "a" msgs . .. , : ( ) [ ] { } = == \in \A \cup -> |-> IF THEN ELSE LET IN @
		EXCEPT IsFiniteSet ' 2147483647`)
	random := rand.New(rand.NewPCG(1, 1))
	for range 5000 {
		d := &definition{name: "A", tokens: []string{"A", "=="}}
		for range random.IntN(16) {
			d.tokens = append(d.tokens, words[random.IntN(len(words))])
		}
		d.body = d.tokens[2:]
		p := Property{mentions: map[string]bool{"A": true}}
		require.NotPanics(t, func() { p.unreliable([]*definition{d}, nil) }, "%s", d.tokens)
	}
}
