package command

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// A piece is a part of a [Text]: some words, or one command with the flags that it gets.
type piece struct {
	words   string
	command Runnable
	flags   Flags
}

// A step is one thing to do in a [Text]. In the words of a text, "; " begins the next one.
type step []piece

var verb = regexp.MustCompile(`%[^a-zA-Z%]*[a-zA-Z%]`)

// pieces returns the words and the commands of t and of the texts in it, in their order.
func (t Text) pieces() (all []piece) {
	values, done := t.values, 0
	for _, at := range verb.FindAllStringIndex(t.format, -1) {
		format := t.format[at[0]:at[1]]
		all, done = append(all, piece{words: t.format[done:at[0]]}), at[1]
		if format == "%%" || len(values) == 0 {
			all = append(all, piece{words: format[1:]})
			continue
		}
		switch value := values[0].(type) {
		case Runnable:
			all = append(all, piece{command: value, flags: t.flags})
		case Text:
			all = append(all, t.nested(value).pieces()...)
		default:
			all = append(all, piece{words: fmt.Sprintf(format, value)})
		}
		values = values[1:]
	}
	return append(all, piece{words: t.format[done:]})
}

func (t Text) steps() (all []step) {
	var current step
	for _, p := range t.pieces() {
		if p.command != nil {
			current = append(current, p)
			continue
		}
		for i, words := range strings.Split(p.words, "; ") {
			if i > 0 {
				all, current = append(all, current), nil
			}
			if words != "" {
				current = append(current, piece{words: words})
			}
		}
	}
	return append(all, current)
}

// Without returns t without each step that has a command which leads nowhere. It reports whether there was one.
func (t Text) Without(leadsNowhere func(c Runnable, argv []string) bool) (rest Text, changed bool) {
	steps := t.steps()
	kept := slices.DeleteFunc(slices.Clone(steps), func(s step) bool {
		return slices.ContainsFunc(s, func(p piece) bool { return p.command != nil && leadsNowhere(p.command, p.command.Argv(p.flags)) })
	})
	if len(kept) == len(steps) {
		return t, false
	}
	var values []any
	for i, s := range kept {
		if i > 0 {
			values = append(values, "; ")
		}
		for _, p := range s {
			switch {
			case p.command != nil:
				values = append(values, Textf("%s", p.command).With(p.flags))
			case len(values) == 0:
				values = append(values, strings.TrimPrefix(p.words, "then "))
			default:
				values = append(values, p.words)
			}
		}
	}
	return Text{format: strings.Repeat("%s", len(values)), values: values}.With(t.flags), true
}
