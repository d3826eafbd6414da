package store

import (
	"regexp"
	"slices"
	"strings"

	"filippo.io/age"
)

// KeyID identifies a recipient: the first 20 characters of an age public key, or the type of an SSH key and the start of its
// fingerprint. A person can recognize the key by it. No one can encrypt for it, which would be enough to forge an unsigned backup.
type KeyID string

const ageKeyIDLength = 20

var keyIDPattern = regexp.MustCompile(`^(age1[a-z0-9]{16}|ssh-(ed25519|rsa):[A-Za-z0-9+/]{6})$`)

// KeyIDs returns the ID of each recipient, once and in order.
func KeyIDs(recipients []age.Recipient) (ids []KeyID, err error) {
	names, err := RecipientNames(recipients)
	for _, name := range names {
		ids = append(ids, KeyID(strings.Replace(name[:min(len(name), ageKeyIDLength)], " ", ":", 1)))
	}
	return sortedSet(ids), err
}

func (id KeyID) isValid() bool { return keyIDPattern.MatchString(string(id)) }

// ParseKeyIDs takes what [ParseRecipients] takes, and also lists of IDs with commas, for keys that the user no longer has. Errors are
// ErrKeys.
func ParseKeyIDs(texts []string) (ids []KeyID, _ error) {
	for _, text := range texts {
		var more []KeyID
		for word := range strings.SplitSeq(text, ",") {
			more = append(more, KeyID(word))
		}
		if slices.ContainsFunc(more, func(id KeyID) bool { return !id.isValid() }) {
			recipients, err := ParseRecipients([]string{text})
			if err == nil {
				more, err = KeyIDs(recipients)
			}
			if err != nil {
				return nil, err
			}
		}
		ids = sortedSet(ids, more)
	}
	return ids, nil
}

// RecipientIDs identifies the keys that open what is written with k, except the temporary one.
func (k Keys) RecipientIDs() ([]KeyID, error) {
	return KeyIDs(slices.DeleteFunc(slices.Clone(k.Recipients), func(r age.Recipient) bool { return r == k.Temporary }))
}

// JoinKeyIDs writes a list of IDs for a sentence.
func JoinKeyIDs(ids []KeyID) string { return joinWords(ids, " and ") }

func joinWords[T ~string](list []T, separator string) string {
	words := make([]string, len(list))
	for i, word := range list {
		words[i] = string(word)
	}
	return strings.Join(words, separator)
}

// sortedSet returns the elements of some lists, each once and in order; nil if there are none.
func sortedSet[T ~string](lists ...[]T) []T {
	all := slices.Concat(lists...)
	slices.Sort(all)
	return slices.Compact(all)
}

// except returns the elements of a list that another list doesn't have; nil if there are none.
func except[T comparable](list, others []T) (rest []T) {
	for _, element := range list {
		if !slices.Contains(others, element) {
			rest = append(rest, element)
		}
	}
	return rest
}
