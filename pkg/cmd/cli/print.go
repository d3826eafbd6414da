package cli

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/render"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// Print writes a command's result to stdout: result if the output is for programs, or else what view shows. A shortfall in
// result counts as one given to [Session.Warn]. Programs find them all in the field "shortfalls".
func (s *Session) Print(result render.Structured, view func(*render.Screen)) error {
	s.Heed(warning.Shortfalls(result)...)
	if s.Format.Structured() {
		return s.Format.Print(s.Out, render.Lacking(result, warning.Strings(s.Shortfalls())))
	}
	screen := s.Screen()
	view(screen)
	return screen.Flush()
}

// ListOf returns items as a list of objects of one kind.
func ListOf[T any](kind string, items []T, name func(T) string) render.List {
	list := render.List{Kind: kind + "List"}
	for _, item := range items {
		list.Items = append(list.Items, render.Object{Kind: kind, Name: name(item), Value: item})
	}
	return list
}
