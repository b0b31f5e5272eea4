package install

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"multipaxos/internal/system/toolcache"
)

// A Program is something to install, with its package for each client that has one.
type Program struct {
	Name             string
	Apt, Brew, Conda string
	Pip              string // a line of a requirements file, with the hashes of the wheels

	release   string                     // names the program with its oldest usable version, if that matters
	isPresent func(context.Context) bool // nil means that it suffices to be on PATH
}

// String says what is needed, such as "z3" or "Java 25 or newer".
func (p *Program) String() string {
	if p.release == "" {
		return p.Name
	}
	return p.release + " or newer"
}

// JavaVersion is the version of Java for which the stored class files are compiled.
const JavaVersion = 25

var (
	// Java runs TLC.
	Java = &Program{Name: "java", release: fmt.Sprint("Java ", JavaVersion),
		Apt:  fmt.Sprintf("openjdk-%d-jre-headless", JavaVersion),
		Brew: fmt.Sprint("openjdk@", JavaVersion), Conda: fmt.Sprint("openjdk=", JavaVersion),
		isPresent: func(ctx context.Context) bool {
			output, _ := exec.CommandContext(ctx, "java", "-version").CombinedOutput()
			if version, _ := ParseJavaVersion(string(output)); version > 0 {
				return version >= JavaVersion
			}
			return onPath("java") && !noJava.Match(output)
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

	// Python runs some examples. Debian's package is too old.
	Python = &Program{Name: "python3", release: "Python 3.15",
		isPresent: succeeds("python3", "-c", "import sys; sys.exit(sys.version_info < (3, 15))")}

	// Node runs the playground's checks. Debian's package is too old.
	Node = &Program{Name: "node", release: "Node.js 26", Brew: "node",
		isPresent: succeeds("node", "-e", "process.exit(parseInt(process.versions.node) < 26 ? 1 : 0)")}
)

func succeeds(command string, args ...string) func(context.Context) bool {
	return func(ctx context.Context) bool { return exec.CommandContext(ctx, command, args...).Run() == nil }
}

var (
	javaVersion = regexp.MustCompile(`version "(?:1\.)?(\d+)`)

	// Every Mac has a program java, which may only say that there is no Java.
	noJava = regexp.MustCompile(`(?i)(no|unable to locate a) java runtime`)
)

// ParseJavaVersion returns the major version in the output of java -version, or 0. It also returns
// the output without the notices that precede the version.
func ParseJavaVersion(output string) (version int, rest string) {
	match := javaVersion.FindStringSubmatchIndex(output)
	if match == nil {
		return 0, ""
	}
	version, _ = strconv.Atoi(output[match[2]:match[3]])
	return version, output[match[0]:]
}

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

// List says what is needed, such as "Java 25 or newer, z3".
func List(programs []*Program) string {
	var needs []string
	for _, p := range programs {
		needs = append(needs, p.String())
	}
	return strings.Join(needs, ", ")
}

func names(programs []*Program) (list []string) {
	for _, p := range programs {
		list = append(list, p.Name)
	}
	return list
}

func onPath(name string) bool {
	_, err := exec.LookPath(name)
	return err == nil
}
