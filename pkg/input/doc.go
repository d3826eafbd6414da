// Package input reads what people type and save: durations, sizes, and files of keys, certificates and configuration.
package input
