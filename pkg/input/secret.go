package input

import (
	"regexp"
	"strings"
)

// This part of the package recognizes private keys in text, so that no message repeats one that a user gave in place of a file
// name or a public key. Messages end up in the logs of CI jobs and pods.

// HiddenKey is what [HideKeys] puts in the place of a key.
const HiddenKey = "[private key]"

// In a printed command, command.Quote may have written dashes and blanks in octal.
const (
	dash     = `(?:-|\\055)`
	blank    = `(?: |\\040)`
	pemLabel = `(?:[A-Z0-9]|` + blank + `)*PRIVATE` + blank + `KEY` + dash + `{5}`
)

var keys = regexp.MustCompile(strings.Join([]string{
	`(?i:AGE` + dash + `(?:SECRET` + dash + `KEY|PLUGIN)` + dash + `(?:[A-Z0-9]+` + dash + `)*1[A-Z0-9]{16,})`,
	dash + `{5}BEGIN` + pemLabel + `(?s:.*?)(?:END` + pemLabel + `|$)`, // a key may be cut short
	// The same in base64, as in a Secret or a kubeconfig. A certificate begins like a key, and is hidden too.
	`(?:QUdFLVNFQ1JFVC1LRVkt|IyBjcmVhdGVkOi|LS0tLS1CRUdJTi)(?:[A-Za-z0-9+/=]|\n|\\n|\\012)+`,
	// A key of 16, 24 or 32 bytes in an EncryptionConfiguration.
	`secret"?:` + blank + `*["']?(?:[A-Za-z0-9+/]{22}==|[A-Za-z0-9+/]{43}=|[A-Za-z0-9+/]{32})`,
}, "|"))

// HasKey reports whether text contains a private key: one of age, one in PEM format, or one of an API server.
func HasKey(text string) bool { return keys.MatchString(text) }

// HideKeys returns text with each private key replaced by [HiddenKey].
func HideKeys(text string) string { return keys.ReplaceAllLiteralString(text, HiddenKey) }
