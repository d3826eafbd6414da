package store

import "context"

// notesFolder is next to the timelines. Its name is no timeline's ID, so readers pass over it.
const notesFolder = "agents"

// PutNote stores a small document through which the agents of an archive agree on a writer. It replaces the
// previous one with that name. No restore depends on a note.
func PutNote[T any](ctx context.Context, a *Archive, name string, note T) error {
	return a.replaceDocument(ctx, notesFolder, name+".json", note)
}

// GetNote returns what PutNote has stored. Errors are ErrNotFound, ErrDamaged and the store's.
func GetNote[T any](ctx context.Context, a *Archive, name string) (note T, err error) {
	_, err = a.getDocument(ctx, notesFolder, name+".json", &note)
	return note, err
}

// Answers returns nil if the store lists the archive's notes.
func (a *Archive) Answers(ctx context.Context) error {
	_, err := a.bucket.objects(ctx, a.key(notesFolder, ""))
	return err
}
