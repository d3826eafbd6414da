package check

import "testing"

func TestALostKeyInTheWordsOfEachVersion(t *testing.T) {
	const corrupt = `cacher (secrets): unexpected ListAndWatch error: failed to list *core.Secret: failed to read one or more secrets from the storage: ` +
		`StorageError: corrupt object, Code: 7, Key: /registry/secrets/a/b, ResourceVersion: 0, AdditionalErrorMsg: `
	for line, lost := range map[string]bool{
		`unable to transform key "/registry/secrets/a/b": no matching prefix found`:                                      true,
		corrupt + "data from the storage is not transformable revision=0: no matching prefix found":                      true,
		corrupt + "data from the storage is not transformable revision=0: invalid padding on input":                      true,
		corrupt + "data from the storage is not transformable revision=0: storage compression frame failed its checksum": false,
		corrupt + "object not decodable revision=7: unexpected EOF":                                                      false,
		`"failed to decrypt data" err="invalid padding on input"`:                                                        false, // the next key may fit
	} {
		var a APIServer
		if a.readLog([]byte("2026-01-02T03:04:05Z stderr F " + line)); a.Undecryptable.IsZero() == lost {
			t.Errorf("%s: want %v", line, lost)
		}
	}
}
