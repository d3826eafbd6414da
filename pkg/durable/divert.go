package durable

// Divert makes Commit use another path in the same directory. No file there is replaced.
func (f *File) Divert(path string) { f.path, f.overwrite = path, false }
