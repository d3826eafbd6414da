package store

import (
	"slices"
	"strings"
)

// WithoutAsOf returns the location of the same bucket in the present, and leaves the rest as it was typed.
func WithoutAsOf(location string) string {
	path, query, _ := strings.Cut(unquote(location), "?")
	options := slices.DeleteFunc(strings.Split(query, "&"), func(option string) bool { return asOfText.MatchString("&" + option) })
	return strings.TrimSuffix(path+"?"+strings.Join(options, "&"), "?")
}
