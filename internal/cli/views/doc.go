// Package views shows what several groups of commands show.
package views
