package discover

import "path"

// LogApart reports whether --wal-dir moves the write-ahead log from its usual place in the data directory.
func (p Pod) LogApart() bool {
	if p.LogDir != "" {
		return true
	}
	dir := p.Settings["wal-dir"].Value
	return dir != "" && path.Clean(dir) != path.Join(p.Settings["data-dir"].Value, "member", "wal")
}

// logDirOf returns [Pod.LogDir].
func logDirOf(p process, settings Settings) string {
	dir := hostPathOf(p, settings["wal-dir"].Value)
	if dir == "" || path.Clean(dir) == path.Join(hostPathOf(p, settings["data-dir"].Value), "member", "wal") {
		return ""
	}
	return path.Clean(dir)
}
