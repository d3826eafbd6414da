// Package reason has those reasons for an object to stay deleted that have a next step of their own. A plan gives them,
// and the command chooses its hint by them.
package reason

import "fmt"

// An object of the same name exists, and the deleted one's content is not in it, or may not be.
const (
	Replaced       = "it exists again, with other content"
	ReplacedSealed = "it exists again, and is encrypted, so its content may be another"
)

// An object is encrypted, or its owner is. It comes back if the user names it.
const (
	Undated      = "it is encrypted, and may have belonged to an object that comes back; name it too, or pass --encryption-config"
	SealedOwner  = "its owner is encrypted; pass --encryption-config, or name it alone"
	SealedLabels = "its labels are encrypted, so --selector can't tell whether you mean it"
)

// SealedGoing means that an object's deletion has not ended, and that its earlier value could not be decrypted.
const SealedGoing = "it is encrypted, and a finalizer holds up its deletion"

// An object's stored value would keep the API server from listing its type.
const (
	Unreadable      = "the API server can't read its stored value"
	OtherKey        = "it is encrypted with another key than the existing ones, under the same key name"
	NeedsUnreadable = "the API server can't read its namespace, its definition or its claim"
)

// UnusedKey means that all existing objects of a resource are encrypted with other keys.
func UnusedKey(key, resource string) string {
	return fmt.Sprintf("it is encrypted by %q, which no other %s use: if the API servers no longer have that key, listing them would fail", key, resource)
}

// NoNamespace means that an object's namespace has to come back first.
func NoNamespace(name string) string {
	return "namespace " + name + " does not exist, or is being deleted"
}

// NoDefinition means that a custom resource's definition has to come back first.
func NoDefinition(name string) string { return "its definition, CRD " + name + ", does not exist" }

// TooLate means that only an earlier moment has the object intact.
const TooLate = "it was already being deleted at that moment"

// Earlier is TooLate for an object that still exists.
const Earlier = "its deletion began earlier, so only an older backup has it intact"

// Stuck means that the object still exists, and that the history doesn't show how its deletion began.
const Stuck = "it has been in Terminating for longer than the history goes back"

// BegunError means that all chosen objects were already being deleted when the history begins.
type BegunError struct {
	Keys []string
	Err  error
}

func (e *BegunError) Error() string { return e.Err.Error() }
func (e *BegunError) Unwrap() error { return e.Err }
