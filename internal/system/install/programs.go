package install

import (
	"bytes"
	"context"
	"os/exec"
	"regexp"
	"slices"

	"multipaxos/internal/system/toolcache"
)

// A Program is something to install, with its package for each client that has one.
type Program struct {
	Name             string
	Apt, Brew, Conda string
	Pip              string // a line of a requirements file, with the hashes of the wheels

	isPresent func(context.Context) bool // nil means that it suffices to be on PATH
}

var (
	// Java runs TLC.
	Java = &Program{Name: "java", Apt: "default-jre-headless", Brew: "openjdk", Conda: "openjdk=17",
		isPresent: func(ctx context.Context) bool {
			output, err := exec.CommandContext(ctx, "java", "--version").CombinedOutput()
			return err == nil || onPath("java") && !noUsableJava.Match(output)
		}}

	// Maven only fetches TLC.
	Maven = &Program{Name: "mvn", Apt: "maven", Brew: "maven", Conda: "maven",
		isPresent: func(context.Context) bool { return toolcache.HasJar() || onPath("mvn") }}

	// Z3 is the solver of the proofs.
	Z3 = &Program{Name: "z3", Apt: "z3", Brew: "z3", Pip: z3Wheels,
		isPresent: func(ctx context.Context) bool {
			version, err := exec.CommandContext(ctx, "z3", "--version").Output()
			return err != nil && onPath("z3") || bytes.HasPrefix(version, []byte("Z3 version "))
		}}
)

// noUsableJava matches the failures that an installation cures: Java 8, which is too old, lacks the
// flag --version, and every Mac has a program java that only says that there is no Java.
var noUsableJava = regexp.MustCompile(`Unrecognized option: --version|(?i:(no|unable to locate a) java runtime)`)

// These are z3's own wheels. Later ones need a newer C library.
const z3Wheels = "z3-solver==4.13.3.0" +
	" --hash=sha256:794843e4946ade1561e40a75ffc1163b45d36b493fd6cc269ad1d6a65bddb8e5" + // Linux, x86-64
	" --hash=sha256:ab5057cb1f4680406a232d2c1d968daaf69fae10685baa0887b85ca8e938a5cf" + // Linux, ARM
	" --hash=sha256:7900fbd1917164c938a20bea7845f7b95fcb431d0ade474d408f979196bccb8f" + // macOS, x86-64
	" --hash=sha256:cae621cb47ebcf055f6a27285343d5c932f4c282b15c5d2840327e73e15a86a4" //   macOS, ARM

// lookup returns the program of this name. An unknown one has only the given Debian package.
func lookup(name, debianPackage string) *Program {
	for _, p := range []*Program{Java, Maven, Z3} {
		if p.Name == name {
			return p
		}
	}
	return &Program{Name: name, Apt: debianPackage}
}

// Absent returns those of the programs that need an installation. A program that cannot start, as
// under a limit on memory, is not absent: another copy would fail too, so its caller shows the error.
func Absent(ctx context.Context, programs ...*Program) []*Program {
	return slices.DeleteFunc(slices.Clone(programs), func(p *Program) bool {
		if p.isPresent != nil {
			return p.isPresent(ctx)
		}
		return onPath(p.Name)
	})
}

// Names returns the names of the programs.
func Names(programs []*Program) (names []string) {
	for _, p := range programs {
		names = append(names, p.Name)
	}
	return names
}

func onPath(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil
}
