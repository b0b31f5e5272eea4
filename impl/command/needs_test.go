package command

import (
	"bufio"
	"compress/gzip"
	"context"
	"fmt"
	"io/fs"
	"math"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"multipaxos/impl/bank"
	"multipaxos/impl/httpapi"
)

// BenchmarkNeeds measures the time, memory and disk space of a node that restores a bank, serves
// clients, writes checkpoints and sends a backup.
func BenchmarkNeeds(b *testing.B) {
	for _, accounts := range []int{1_000, 100_000, 1_000_000, 10_000_000} {
		b.Run(fmt.Sprintf("accounts=%d", accounts), func(b *testing.B) {
			for range b.N {
				measureNeeds(b, customers{accounts, "customer-"}, 200_000)
			}
		})
	}
}

// BenchmarkGigabyte is BenchmarkNeeds for a state of 1 GB, with long names.
func BenchmarkGigabyte(b *testing.B) {
	for range b.N {
		measureNeeds(b, customers{14_000_000, strings.Repeat("customer", 6) + "-named-"}, 0)
	}
}

// customers generates account names.
type customers struct {
	number int
	prefix string
}

func (c customers) name(i int) string { return fmt.Sprintf("%s%08d", c.prefix, i) }

func buildBinary(b *testing.B) (program string) {
	if _, err := os.Stat("/proc/self/status"); err != nil {
		b.Skip("needs Linux for the peak memory of a process")
	}
	program = filepath.Join(b.TempDir(), "cluster")
	text, err := exec.Command("go", "build", "-o", program, "multipaxos/impl/cmd/cluster").CombinedOutput()
	require.NoError(b, err, "%s", text)
	return program
}

func measureNeeds(b *testing.B, of customers, checkpointBytes int) {
	program := buildBinary(b)
	const clients, each = 64, 200
	dir := b.TempDir()
	path, backup := filepath.Join(dir, "cluster.toml"), filepath.Join(dir, "backup")
	require.NoError(b, os.WriteFile(path, fmt.Appendf(nil, "cluster = \"bank\"\ncheckpoint_bytes = %d\n"+
		"[nodes.N1]\naddress = \"127.0.0.1:0\"\nhttp = \"127.0.0.1:0\"\n", checkpointBytes), 0o600))
	run := func(args ...string) *exec.Cmd {
		c := exec.Command(program, append(args, "--config", path)...)
		c.Dir = dir
		return c
	}
	require.NoError(b, run("keys").Run())
	size := writeAccounts(b, backup, of)

	began := time.Now()
	node := run("restore", "--node", "N1", "--until-eof", backup)
	input, err := node.StdinPipe()
	require.NoError(b, err)
	log, err := node.StderrPipe()
	require.NoError(b, err)
	require.NoError(b, node.Start())
	defer func() { _ = input.Close(); _ = node.Wait() }()
	at := ""
	for lines := bufio.NewScanner(log); at == "" && lines.Scan(); {
		if found := regexp.MustCompile(`msg="serving clients" .*http=(\S+)`).FindStringSubmatch(lines.Text()); found != nil {
			at = "http://" + found[1]
		}
	}
	require.NotEmpty(b, at)
	go func() { _, _ = bufio.NewReader(log).WriteTo(&strings.Builder{}) }()
	ctx, cancel := context.WithTimeout(b.Context(), 5*time.Minute)
	defer cancel()
	_, err = (&httpapi.Client{Endpoints: []string{at}}).Execute(ctx, bank.GetBalance(of.name(1)))
	require.NoError(b, err)
	ready, restoring := time.Since(began), memory(b, node.Process.Pid, "VmHWM")

	var wait sync.WaitGroup
	for i := range clients {
		wait.Go(func() {
			c := &httpapi.Client{Endpoints: []string{at}, HTTP: &http.Client{Transport: &http.Transport{}}}
			for range each {
				if _, err := c.Execute(ctx, bank.Transfer(of.name(1), of.name(i+2), 1)); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	wait.Wait()
	idle, most := idleMemory(b, node.Process.Pid), memory(b, node.Process.Pid, "VmHWM")
	// Reset VmHWM.
	require.NoError(b, os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", node.Process.Pid), []byte("5"), 0o600))
	began = time.Now()
	require.NoError(b, os.WriteFile(path, []byte(strings.Replace(string(must(os.ReadFile(path))),
		`http = "127.0.0.1:0"`, fmt.Sprintf("http = %q", strings.TrimPrefix(at, "http://")), 1)), 0o600))
	saves := run("backup", "--to", backup)
	text, err := saves.CombinedOutput()
	require.NoError(b, err, "%s", text)
	saved := time.Since(began)

	b.ReportMetric(0, "ns/op")
	b.ReportMetric(float64(size)/1e6, "state-MB")
	b.ReportMetric(ready.Seconds(), "restore-s")
	b.ReportMetric(saved.Seconds(), "backup-s")
	b.ReportMetric(float64(saves.ProcessState.SysUsage().(*syscall.Rusage).Maxrss)/1000, "backup-MB")
	saving := memory(b, node.Process.Pid, "VmHWM")
	b.ReportMetric(max(most, saving), "memory-MB")
	b.ReportMetric(idle, "idle-MB")
	b.ReportMetric(restoring-idle, "more-to-restore-MB")
	b.ReportMetric(saving-idle, "more-to-back-up-MB")
	b.ReportMetric(diskUsage(b, filepath.Join(dir, "data"))/1e6, "disk-MB")
	files, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", node.Process.Pid))
	require.NoError(b, err)
	b.ReportMetric(float64(len(files)-clients), "files")
}

func must(text []byte, err error) []byte {
	if err != nil {
		panic(err)
	}
	return text
}

// writeAccounts writes a backup and returns the size of its state.
func writeAccounts(b *testing.B, path string, of customers) (size int) {
	file, err := os.Create(path)
	require.NoError(b, err)
	packed, _ := gzip.NewWriterLevel(file, gzip.BestSpeed)
	out := bufio.NewWriter(packed)
	size, _ = out.WriteString(bank.New(make([]byte, 32)).Snapshot())
	for i := range of.number {
		wrote, _ := fmt.Fprintf(out, " %s=1000000", of.name(i+1))
		size += wrote
	}
	require.NoError(b, out.Flush())
	require.NoError(b, packed.Close())
	require.NoError(b, file.Close())
	return size
}

// idleMemory waits until the resident memory of a process is steady, and returns it in MB.
func idleMemory(b *testing.B, pid int) (has float64) {
	for steady := 0; steady < 15; time.Sleep(time.Second) {
		now := memory(b, pid, "VmRSS")
		if steady++; math.Abs(now-has) > 10 {
			has, steady = now, 0
		}
	}
	return has
}

// memory returns the current (VmRSS) or peak (VmHWM) resident memory of a process, in MB.
func memory(b *testing.B, pid int, which string) float64 {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(b, err)
	found := regexp.MustCompile(which + `:\s*(\d+) kB`).FindSubmatch(text)
	require.NotNil(b, found, "the kernel does not report "+which)
	kB, err := strconv.ParseFloat(string(found[1]), 64)
	require.NoError(b, err)
	return kB / 1000
}

// diskUsage returns the total size of the files below a directory.
func diskUsage(b *testing.B, dir string) (bytes float64) {
	require.NoError(b, filepath.WalkDir(dir, func(_ string, d fs.DirEntry, err error) error {
		if err == nil && !d.IsDir() {
			if info, err := d.Info(); err == nil {
				bytes += float64(info.Size())
			}
		}
		return nil
	}))
	return bytes
}
