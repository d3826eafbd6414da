package input_test

import (
	"encoding/base64"
	"strconv"
	"strings"
	"testing"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/input"
)

func TestHide(t *testing.T) {
	const (
		age = "AGE-SECRET-KEY-1QQQQQQQQQQQQQQQQQQQQQQQQ"
		pem = "-----BEGIN EC PRIVATE KEY-----\nQQQQ/QQQQ+\nQQ==\n-----END EC PRIVATE KEY-----"
	)
	for text, want := range map[string]string{
		"open " + age + ": no file":                     "open [private key]: no file",
		strings.ToLower(age):                            "[private key]",
		"AGE-SECRET-KEY-PQ-1QQQQQQQQQQQQQQQQQQQQ":       "[private key]",
		"read " + pem + ": open " + pem + ": no file":   "read [private key]: open [private key]: no file",
		strconv.Quote(pem):                              `"[private key]"`,
		command.Quote(pem):                              `"$(printf '[private key]')"`,
		command.Quote(age + "\r"):                       `"$(printf '[private key]\015')"`,
		"ls " + pem[:40]:                                "ls [private key]",
		base64.StdEncoding.EncodeToString([]byte(pem)):  "[private key]",
		base64.StdEncoding.EncodeToString([]byte(age)):  "[private key]",
		"a key begins with AGE-SECRET-KEY-1, not age1…": "",
		"-----BEGIN CERTIFICATE-----":                   "",
		"age-secret-key-prod.txt":                       "",
	} {
		if in := input.HasKey(text); in != (want != "") {
			t.Errorf("In(%q) = %t", text, in)
		}
		if want == "" {
			want = text
		}
		if got := input.HideKeys(text); got != want {
			t.Errorf("Hide(%q) = %q, want %q", text, got, want)
		}
	}
}
