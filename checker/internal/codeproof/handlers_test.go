package codeproof

import (
	"flag"
	"fmt"
	"go/types"
	"hash/crc32"
	"maps"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"multipaxos/checker/internal/rescue"
	"multipaxos/impl/paxos"
)

var stepsPerKind = flag.Int("steps", 1, "number of steps with different effects to compare for each message and timer")

type checksumMachine struct{ state string }

func (m *checksumMachine) Snapshot() string       { return m.state }
func (m *checksumMachine) Restore(s string) error { m.state = s; return nil }

func (m *checksumMachine) Apply(input string) string {
	m.state = fmt.Sprint(crc32.ChecksumIEEE([]byte(m.state + input)))
	return "ok " + m.state
}

// A mirror is an executor whose symbols stand for the values of real objects.
type mirror struct {
	evaluator
	objects map[any]int
}

func newMirror(p *program) *mirror {
	x := p.newExecutor(p.theorems[0], nil)
	m := &mirror{evaluator{x, map[*term]any{}}, map[any]int{}}
	x.oracle = m.holds
	for name, c := range x.packageCells {
		if strings.HasPrefix(name, "next.") {
			x.bind(c, value{typ: types.Typ[types.Int], term: x.int(1_000_000)})
		}
	}
	return m
}

// symbolFor returns a symbol with a value that the executor does not see.
func (m *mirror) symbolFor(v any, t types.Type) *term {
	s := m.x.fresh("input", m.x.sortOf(t))
	m.values[s] = v
	return s
}

// load returns a term for a real value, which must be addressable.
func (m *mirror) load(v reflect.Value, t types.Type) *term {
	x := m.x
	v = reflect.NewAt(v.Type(), v.Addr().UnsafePointer()).Elem() // also for an unexported field
	switch {
	case typeName(t) == "Addresses":
		return m.symbolFor(v.Interface(), t)
	case typeName(t) == "Slots":
		table := slotMap{}
		for slot, entry := range v.Addr().MethodByName("All").Call(nil)[0].Seq2() {
			table[int64(slot.Uint())] = m.eval(m.load(addressable(entry), typeArgs(t)[0]))
		}
		return m.symbolFor(table, t)
	case v.CanUint():
		return m.symbolFor(new(big.Int).SetUint64(v.Uint()), t)
	case v.CanInt():
		return m.symbolFor(big.NewInt(v.Int()), t)
	}
	switch v.Kind() {
	case reflect.Bool:
		return m.symbolFor(v.Bool(), t)
	case reflect.String:
		return m.symbolFor(x.text(v.String()).number, t)
	case reflect.Slice:
		list := []any{}
		for i := range v.Len() {
			list = append(list, m.eval(m.load(v.Index(i), t.Underlying().(*types.Slice).Elem())))
		}
		return m.symbolFor(list, t)
	case reflect.Struct:
		return x.newStruct(t, func(i int) value {
			field := x.structOf(t).Field(i).Type()
			return value{typ: field, term: m.load(v.Field(i), field)}
		}).term
	case reflect.Pointer:
		return x.int(m.loadObject(v, pointee(t)))
	case reflect.Interface:
		if !v.IsNil() {
			name := strings.Replace(reflect.Indirect(v.Elem()).Type().Name(), "checksumMachine", "anyMachine", 1)
			dynamic := x.dynamicTypes(t)
			held := dynamic[slices.IndexFunc(dynamic, func(d types.Type) bool { return typeName(pointee(d)) == name })]
			return x.construct(x.alternative(t, held), m.load(addressable(v.Elem()), held))
		}
	}
	return x.zero(t).term // nil, or a function
}

func addressable(v reflect.Value) reflect.Value {
	copied := reflect.New(v.Type()).Elem()
	copied.Set(v)
	return copied
}

func (m *mirror) loadObject(p reflect.Value, t types.Type) int {
	if p.IsNil() || m.objects[p.Interface()] != 0 {
		return m.objects[p.Interface()]
	}
	number := len(m.objects) + 1
	m.objects[p.Interface()] = number
	for i := range p.Elem().NumField() {
		f := m.x.structOf(t).Field(i)
		m.x.write(m.x.globalNamed[typeName(t)+"."+f.Name()], m.x.int(number), m.load(p.Elem().Field(i), f.Type()))
	}
	return number
}

// dump describes a value and all objects that it reaches, which it numbers in seen.
func (m *mirror) dump(v any, t types.Type, seen map[string]int) string {
	var parts []string
	switch v := v.(type) {
	case slotMap:
		for _, slot := range slices.Sorted(maps.Keys(v)) {
			parts = append(parts, fmt.Sprint(slot, ":", m.dump(v[slot], typeArgs(t)[0], seen)))
		}
	case []any:
		for _, e := range v {
			parts = append(parts, m.dump(e, t.Underlying().(*types.Slice).Elem(), seen))
		}
	case record:
		for i, f := range v.fields {
			if types.IsInterface(t) {
				held := m.x.dynamicTypes(t)[slices.Index(v.constructor.sort.constructors,
					v.constructor)-firstDynamicType]
				return m.x.typeString(held) + m.dump(f, held, seen)
			}
			parts = append(parts, m.dump(f, m.x.structOf(t).Field(i).Type(), seen))
		}
	case *big.Int:
		if isString(t) {
			return m.x.strings[v.Int64()]
		}
		if !isPointer(t) || v.Sign() == 0 {
			return v.String()
		}
		key := t.String() + v.String()
		if seen[key] != 0 {
			return fmt.Sprint("#", seen[key])
		}
		seen[key] = len(seen) + 1
		for f := range m.x.structOf(pointee(t)).Fields() {
			if g := m.x.globalNamed[typeName(pointee(t))+"."+f.Name()]; g.name != "Node.roleList" { // a cache
				field := m.eval(m.x.st.globals[g.index].read(m.x.bigInt(v)))
				parts = append(parts, "\n"+g.name+"="+m.dump(field, f.Type(), seen))
			}
		}
	default:
		return fmt.Sprint(v)
	}
	return "{" + strings.Join(parts, " ") + "}"
}

// call loads the arguments of a method of Node, executes it if that is asked for, and describes the
// node and the Out, which are the first and the last argument.
func (m *mirror) call(method string, execute bool, arguments ...any) (_ string, err error) {
	defer rescue.Caught(&err)
	f := m.x.functions["Node."+method]
	var args []value
	for i, p := range parameters(f.obj.Signature()) {
		args = append(args, value{typ: p.Type(), term: m.load(addressable(reflect.ValueOf(arguments[i])), p.Type())})
	}
	if execute {
		m.x.invoke(f.obj, nil, args, false)
	}
	node, out := args[0], args[len(args)-1]
	return m.dump(m.eval(node.term), node.typ, map[string]int{}) + m.dump(m.eval(out.term), out.typ, map[string]int{}),
		nil
}

// A cluster runs real nodes on a random schedule.
type cluster struct {
	*rand.Rand
	config   *paxos.Config
	nodes    [4]*paxos.Node
	messages []paxos.Envelope
	timers   [4][]paxos.Timer
	counter  uint64
}

func (c *cluster) collect(a paxos.Address, out *paxos.Out) {
	c.messages = append(c.messages, out.Messages...)
	for _, alarm := range out.Alarms {
		c.timers[a] = append(c.timers[a], alarm.Timer)
	}
}

// start starts a node on a new disk.
func (c *cluster) start(a paxos.Address, seed bool) {
	var out paxos.Out
	c.counter++
	c.nodes[a], c.timers[a] = paxos.NewNode(c.config, a, paxos.Durable{Disk: paxos.DiskID(c.counter)}, seed, &out), nil
	c.collect(a, &out)
}

// next chooses a step: a node, a method and its arguments.
func (c *cluster) next() (a paxos.Address, method string, args []any) {
	a = paxos.Address(1 + c.IntN(3))
	c.counter++
	switch n := c.IntN(100); {
	case n < 85 && len(c.messages) > 0:
		i := c.IntN(len(c.messages))
		e := c.messages[i]
		c.messages = slices.Delete(c.messages, i, i+1)
		return e.To, "Receive", []any{e}
	case n < 96 && len(c.timers[a]) > 0:
		i := c.IntN(len(c.timers[a]))
		timer := c.timers[a][i]
		c.timers[a] = slices.Delete(c.timers[a], i, i+1)
		return a, "Fire", []any{timer}
	case n < 98:
		return a, "Invoke", []any{paxos.ClientID(c.counter / 40), c.counter, fmt.Sprint("input ", c.counter)}
	}
	return a, "Read", []any{c.counter}
}

// On states of real nodes, the formula of a step must give exactly the state and the effects that
// the compiled code does. The formula is that of the proof, except that loops are unrolled and
// proved contracts are replaced by their code.
func TestHandlersAgreeWithCompiledCode(t *testing.T) {
	p := realProgram(t, Protocol)
	c := &cluster{Rand: rand.New(rand.NewPCG(1, 0)), counter: 40, config: &paxos.Config{
		Members: []paxos.Address{1, 2, 3}, NewMachine: func() paxos.Machine { return &checksumMachine{} },
		Alpha: 3, CheckpointEvery: 3, Window: 2, Sessions: 1,
	}}
	for a := range paxos.Address(3) {
		c.start(a+1, a == 0)
	}
	effects, executed := map[string][]string{}, map[string]bool{}
	for i := range 6000 {
		if i%2000 == 1000 {
			c.start(3, false)
		}
		a, method, args := c.next()
		n, out := c.nodes[a], &paxos.Out{}
		before := n.Clone()
		actual := []reflect.Value{}
		for _, arg := range append(slices.Clip(args), out) {
			actual = append(actual, reflect.ValueOf(arg))
		}
		reflect.ValueOf(n).MethodByName(method).Call(actual)
		c.collect(a, out)

		kind := fmt.Sprint(method, before.Replica == nil, len(out.Writes) > 0, len(out.Answers) > 0)
		switch first := args[0].(type) {
		case paxos.Envelope:
			kind += fmt.Sprintf("%T", first.Message)
		case paxos.Timer:
			kind += first.Kind.String()
		}
		effect := fmt.Sprint(len(out.Writes), len(out.Messages), len(out.Alarms), len(n.Roles())-len(before.Roles()))
		if kind += fmt.Sprint(len(out.Messages) > 0); len(effects[kind]) == *stepsPerKind ||
			slices.Contains(effects[kind], effect) {
			continue
		}
		effects[kind] = append(effects[kind], effect)
		want, err := newMirror(p).call(method, false, slices.Concat([]any{n}, args, []any{out})...)
		require.NoError(t, err)
		m := newMirror(p)
		got, err := m.call(method, true, slices.Concat([]any{before}, args, []any{&paxos.Out{}})...)
		require.NoError(t, err)
		require.Equal(t, want, got, "step %d: %s%v", i, method, args)
		maps.Copy(executed, m.x.executed)
	}
	for _, f := range p.code() {
		require.True(t, executed[f.name] || !strings.Contains(f.name, ".Handle"), "no step executes %s", f.name)
	}
	t.Logf("compared %d steps", len(slices.Concat(slices.Collect(maps.Values(effects))...)))
}
