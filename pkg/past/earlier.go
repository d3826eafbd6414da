package past

// Earlier returns the source behind [Join] or [Prefetch] that has the changes after their revision. Others stay as they are.
func Earlier(s Source) Source {
	switch s := s.(type) {
	case *joined:
		return Earlier(s.then)
	case *prefetched:
		return Earlier(s.Source)
	}
	return s
}
