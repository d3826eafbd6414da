package render

import (
	"fmt"
	"io"
	"time"

	"github.com/cheggaaa/pb/v3"
)

// Progress shows the progress of a transfer: as a bar on a terminal, otherwise with one line for every
// 10 %, or for every 256 MiB if the total is unknown. It is not safe for concurrent use.
type Progress struct {
	w        io.Writer
	terminal Terminal
	label    string
	bar      *pb.ProgressBar
	drawn    time.Time
	step     int64 // index of the last 10 % or 256 MiB step for which a line was written
}

// unknownStep is the number of bytes between two lines if the total is unknown.
const unknownStep = 256 << 20

// barTemplate is pb's template for the bar. pb uses "%[1]s" if the total is unknown.
const barTemplate = `{{string . "label"}} {{counters . "%s of %s" "%[1]s"}} {{if gt .Total 0}}{{bar . "[" "=" ">" " " "]"}} {{percent . "%.0f%%"}} {{end}}{{speed . "%s/s" " "}}{{if gt .Total 0}} {{rtime . "%s left" " " " "}}{{end}}`

// NewProgress returns a Progress that writes to w. It shows nothing before the first Set.
func NewProgress(w io.Writer, terminal Terminal, label string) *Progress {
	return &Progress{w: w, terminal: terminal, label: label}
}

// Set shows that done of total bytes are transferred. A total of 0 means unknown. If done decreases,
// a new transfer has started.
func (p *Progress) Set(done, total int64) {
	if p.terminal.TTY && !p.terminal.Dumb {
		p.draw(done, total)
		return
	}
	step := done / unknownStep
	if total > 0 {
		step = done * 10 / total
	}
	if step <= p.step {
		p.step = step
		return
	}
	p.step = step
	if total > 0 {
		_, _ = fmt.Fprintf(p.w, "%s: %d%% (%s of %s)\n", p.label, step*10, Bytes(done), Bytes(total))
		return
	}
	_, _ = fmt.Fprintf(p.w, "%s: %s\n", p.label, Bytes(done))
}

// draw draws the bar, at most ten times a second. The bar is static, so it has no goroutine
// that could write after Done.
func (p *Progress) draw(done, total int64) {
	if p.bar == nil {
		p.bar = pb.New64(total).SetTemplateString(barTemplate).SetWriter(p.w)
		p.bar.Set("label", p.label).Set(pb.Static, true).Set(pb.Terminal, true).
			Set(pb.ReturnSymbol, "\r").Set(pb.Bytes, true).SetWidth(p.terminal.Width)
		p.bar.Start()
	}
	p.bar.SetTotal(total).SetCurrent(done)
	if now := time.Now(); now.Sub(p.drawn) >= 100*time.Millisecond || done == total {
		p.drawn = now
		p.bar.Write()
	}
}

// Say removes the bar and writes a line. The next Set draws the bar again.
func (p *Progress) Say(text string) {
	p.Done()
	_, _ = fmt.Fprintln(p.w, clean(text))
}

// Done removes the bar.
func (p *Progress) Done() {
	if p.bar == nil {
		return
	}
	p.bar.Finish()
	p.bar, p.drawn = nil, time.Time{}
	_, _ = io.WriteString(p.w, "\r\x1b[2K")
}
