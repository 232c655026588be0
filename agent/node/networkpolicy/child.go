// SPDX-License-Identifier: Apache-2.0

package networkpolicy

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/time/rate"

	"github.com/allod/allod/agent/config"
	"github.com/allod/allod/internal/plaintext"
)

const (
	programName = "kube-network-policies"
	// queueNumber differs from the program's default, so that another copy of it can be told from ours.
	queueNumber = 12466
	// nriSocket is where the program looks for the container runtime.
	nriSocket = "/var/run/nri/nri.sock"
)

func findProgram() (string, error) {
	self, err := os.Executable()
	if err != nil {
		return "", err
	}
	path := filepath.Join(filepath.Dir(self), programName)
	if _, err := exec.LookPath(path); err != nil {
		return "", fmt.Errorf("the program %s is missing or not executable; run this command from Allod's image, which has it", path)
	}
	return path, nil
}

// buildArguments never lets the program fail open, because it would then also allow what overflows its queue, and any
// pod could flood its way past a policy. The supervisor fails open in its place.
func buildArguments(settings config.NetworkPolicy) []string {
	return []string{
		"--hostname-override=" + settings.NodeName, "--kubeconfig=" + settings.Kubeconfig, "--fail-open=false",
		"--nfqueue-id=" + strconv.Itoa(queueNumber), "--metrics-bind-address=" + settings.EnforcerMetricsAddress,
	}
}

// child is one run of kube-network-policies.
type child struct {
	started time.Time
	// kill ends it without its own cleanup, which would open all connections.
	kill  context.CancelFunc
	ended chan struct{}
	err   error // valid after ended is closed

	mu   sync.Mutex
	news news
}

// startChild calls changed after the child has ended. The child outlives ctx.
func startChild(ctx context.Context, path string, args []string, log *slog.Logger, changed func()) *child {
	ctx, kill := context.WithCancel(context.WithoutCancel(ctx))
	c := &child{started: time.Now(), kill: kill, ended: make(chan struct{})}
	go func() {
		defer changed()
		defer close(c.ended)
		// The kernel sends Pdeathsig when the thread ends that started the process.
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		cmd := exec.CommandContext(ctx, path, args...)
		cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL, Setpgid: true}
		var output io.Reader
		if output, c.err = cmd.StderrPipe(); c.err != nil {
			return
		}
		if c.err = cmd.Start(); c.err != nil {
			return
		}
		c.followLog(ctx, bufio.NewReader(output), log.With("component", programName))
		c.err = cmd.Wait()
	}()
	return c
}

func (c *child) followLog(ctx context.Context, output *bufio.Reader, log *slog.Logger) {
	// A pod can cause an error with each packet.
	const linesPerSecond, burst = 1, 200
	limiter, skipped := rate.NewLimiter(linesPerSecond, burst), 0
	for {
		line, err := output.ReadString('\n')
		if line = strings.TrimSpace(line); line != "" {
			level, text := parseLogLine(line)
			switch {
			case level > slog.LevelDebug && !limiter.Allow():
				skipped++
			case skipped > 0 && level > slog.LevelDebug:
				log.Log(ctx, level, text, "lines-skipped", skipped)
				skipped = 0
			default:
				log.Log(ctx, level, text)
			}
			c.mu.Lock()
			c.news = c.news.withLogLine(level, text).withRefusal(text, time.Now())
			c.mu.Unlock()
		}
		if err != nil {
			return
		}
	}
}

func (c *child) hasEnded() bool {
	select {
	case <-c.ended:
		return true
	default:
		return false
	}
}

func (c *child) stop() {
	c.kill()
	<-c.ended
}

func (c *child) latestNews() news {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.news
}

var klogHeader = regexp.MustCompile(`^([IWEF])\d{4} [^\]]*\] ?`)

// parseLogLine lowers the program's information to debug, because it writes two lines for each change of a pod.
func parseLogLine(line string) (level slog.Level, text string) {
	header := klogHeader.FindStringSubmatch(line)
	switch {
	case header == nil && strings.Contains(line, " level=info "): // the NRI library
		return slog.LevelDebug, line
	case header == nil: // a panic
		return slog.LevelWarn, line
	case header[1] == "I":
		return slog.LevelDebug, line[len(header[0]):]
	case header[1] == "W":
		return slog.LevelWarn, line[len(header[0]):]
	}
	return slog.LevelError, line[len(header[0]):]
}

// news is what the program has said about itself. Its log is the only source.
type news struct {
	hasNRI       bool
	lacksNRIIPs  bool // the runtime does not pass the addresses of pods
	missedNRI    bool // the runtime was there, but did not take the registration
	hasLeftNRI   bool // it no longer tries to connect
	hasFailed    bool // it keeps running, but judges no packet
	latestReason string
	refusedAt    time.Time // when the API server last refused one of its watches
}

func (n news) withLogLine(level slog.Level, text string) news {
	const maxReason = 300
	switch {
	case strings.HasPrefix(text, "Synchronized state with the runtime"):
		n.hasNRI = true
	case strings.HasPrefix(text, "Connection to the runtime lost"):
		n.hasNRI = false
	case strings.HasPrefix(text, "nri plugin exited, restart to"):
		n.hasNRI, n.hasLeftNRI = false, true
	case strings.HasPrefix(text, "nri plugin exited") && strings.Contains(text, "failed to register"):
		n.missedNRI = true
	case strings.HasPrefix(text, "can not get network namespace"):
		n.lacksNRIIPs = true
	case strings.Contains(text, "dataplane controller failed"):
		n.hasFailed = true
	}
	if level == slog.LevelError || strings.HasPrefix(text, "panic:") {
		n.latestReason = plaintext.Shorten(text, maxReason)
	}
	return n
}

func (n news) withRefusal(text string, now time.Time) news {
	isRefusal := strings.Contains(text, "forbidden") || strings.Contains(text, "Unauthorized")
	if isRefusal && strings.Contains(text, "Failed to watch") {
		n.refusedAt = now
	}
	return n
}

// appendLastError adds the program's last error to cause.
func (n news) appendLastError(cause string) string {
	if n.latestReason == "" {
		return cause
	}
	return cause + "; its last error: " + n.latestReason
}
