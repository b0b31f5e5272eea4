package main

import (
	"cmp"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// A role is the state of one of the protocol's roles.
type role struct {
	name   string
	fields []roleField // the released fields in their order, and then the others
}

type roleField struct {
	roleKind
	name       string
	comment    string
	since      int  // 0 if all versions of the trace format may have it
	isOptional bool // a trace omits it from a new role if it is zero
	isReleased bool
}

// releasedRoles lists the roles, each with the fields whose place in stored data is fixed. A new
// field needs no entry. The Requester is no such role, because its state is only a command.
var releasedRoles = []struct{ name, required, optional string }{
	{"Acceptor", "BallotNum Accepted First Decided", ""},
	{"Replica", "Slot NextSlot Proposals Decisions First Sessions Voters Leader", "Reading Told"},
	{"Leader", "BallotNum Active Proposals", ""},
	{"Scout", "BallotNum Promised AcceptedProposals", ""},
	{commander, "BallotNum Slot Proposal Accepted", ""},
	{"Bootstrap", "Peer Decisions", ""},
	{"Seed", "Disks", ""},
}

// releasedSince has the versions of the trace format that added released fields.
var releasedSince = map[string]int{"Acceptor.Decided": 6, "Replica.Reading": 6, "Replica.Told": 6}

// notState lists the exported fields that hold the state machine, or other roles.
var notState = []string{"Replica.Machine", "Leader.Scout", "Leader.Commanders"}

// commander is the role of which a node has one for each slot. A Commander is an entry of a table,
// so it has no flag Running, and is compared and recorded as a whole.
const commander = "Commander"

// roleFile returns the path of the file that declares a role.
func roleFile(name string) string { return "impl/paxos/" + strings.ToLower(name) + ".go" }

// tlaName returns the name of the role's variable in the specification.
func (r role) tlaName() string { return lowerFirst(r.name) }

func (f roleField) tlaName() string { return lowerFirst(f.name) }

// wordStart matches the place at which the next word of a Go name begins.
var wordStart = regexp.MustCompile(`([a-z])([A-Z])`)

// key returns the field's name in a trace, such as ballot_num.
func (f roleField) key() string {
	return strings.ToLower(wordStart.ReplaceAllString(f.name, "${1}_$2"))
}

// inModel returns the fields that the model's role declares itself.
func (r role) inModel() []roleField {
	return slices.DeleteFunc(slices.Clone(r.fields), func(f roleField) bool { return f.modelType == "" })
}

// modelFields returns all fields of the model's role. A Replica has two that no trace records.
func (r role) modelFields() []roleField {
	if r.name != "Replica" {
		return r.inModel()
	}
	return append(r.inModel(),
		roleField{roleKind: roleSlot, name: "Checkpoint", comment: "Checkpoint is the slot of the last checkpoint."},
		roleField{roleKind: roleKind{kind: *stateKind}, name: stateKind.modelType})
}

// isMachineState reports whether f is the embedded state of the model's Replica. In TLA+, that
// state is the three fields machine, sessions and voters.
func (f roleField) isMachineState() bool { return f.goType == stateKind.goType }

func parseRoles(read reader) (roles []role, err error) {
	for _, released := range releasedRoles {
		fields, err := parseRole(read, released.name)
		if err != nil {
			return nil, err
		}
		r, required := role{name: released.name}, strings.Fields(released.required)
		for _, name := range slices.Concat(required, strings.Fields(released.optional)) {
			i := slices.IndexFunc(fields, func(f roleField) bool { return f.name == name })
			if i < 0 {
				return nil, fmt.Errorf("%s: %s lacks the field %s, which stored traces have; "+
					"to give those up, remove it from %s/roles.go", roleFile(r.name), r.name, name, generatorDir)
			}
			f := fields[i]
			f.isReleased, f.isOptional = true, !slices.Contains(required, name)
			r.fields, fields = append(r.fields, f), slices.Delete(fields, i, i+1)
		}
		r.fields = append(r.fields, fields...)
		roles = append(roles, r)
	}
	return roles, nil
}

// parseRole returns the exported fields of a role, in the order of their declarations.
func parseRole(read reader, name string) (fields []roleField, err error) {
	source, err := read(roleFile(name))
	if err != nil {
		return nil, err
	}
	positions := token.NewFileSet()
	file, err := parser.ParseFile(positions, roleFile(name), source, parser.ParseComments)
	if err != nil {
		return nil, err
	}
	body := findStruct(file, name)
	if body == nil {
		return nil, fmt.Errorf("%s does not declare the struct %s", roleFile(name), name)
	}
	for _, decl := range body.Fields.List {
		if embedded := strings.TrimPrefix(types.ExprString(decl.Type), "*"); decl.Names == nil &&
			token.IsExported(embedded) {
			return nil, fmt.Errorf("%v: the embedded %s needs a name", positions.Position(decl.Pos()), embedded)
		}
		for _, id := range decl.Names {
			if !id.IsExported() || slices.Contains(notState, name+"."+id.Name) {
				continue
			}
			f, err := parseRoleField(name, id.Name, decl)
			if err != nil {
				return nil, fmt.Errorf("%v: %w", positions.Position(id.Pos()), err)
			}
			fields = append(fields, f)
		}
	}
	return fields, nil
}

func findStruct(file *ast.File, name string) *ast.StructType {
	for node := range ast.Preorder(file) {
		if spec, ok := node.(*ast.TypeSpec); ok && spec.Name.Name == name {
			body, _ := spec.Type.(*ast.StructType)
			return body
		}
	}
	return nil
}

// reservedNames are taken in the model's roles, or in those of TLA+.
var reservedNames = []string{"Running", "Replica.Checkpoint", "Replica.MachineState"}

func parseRoleField(role, name string, decl *ast.Field) (f roleField, err error) {
	path, goType := role+"."+name, types.ExprString(decl.Type)
	f = roleField{name: name, since: releasedSince[path], isOptional: true,
		comment: strings.Join(strings.Fields(cmp.Or(decl.Comment.Text(), decl.Doc.Text())), " ")}
	if slices.Contains(reservedNames, name) || slices.Contains(reservedNames, path) {
		return f, fmt.Errorf("the model's %s already has a field %s: choose another name", role, name)
	}
	if decl.Tag != nil {
		text, _ := strconv.Unquote(decl.Tag.Value) // the parser has checked it
		if f.since, err = parseSince(name, reflect.StructTag(text)); err != nil {
			return f, err
		}
	}
	choices := roleKinds
	if own, ok := ownKinds[path]; ok {
		choices = []roleKind{own}
	} else if role == commander {
		choices = slices.DeleteFunc(slices.Clone(choices), func(k roleKind) bool { return k.isTable })
	}
	var typeNames []string
	for _, k := range choices {
		if k.goType == goType {
			f.roleKind = k
			return f, nil
		}
		typeNames = append(typeNames, k.goType)
	}
	return f, fmt.Errorf("%s has the type %s, and not one of %s: unexport the field, or add its type to "+
		"%s/rolekinds.go", path, goType, strings.Join(typeNames, ", "), generatorDir)
}
