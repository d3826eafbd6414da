package parallel

// This part of the package has comparisons for sorting that package cmp lacks.

// FalseFirst compares two conditions, so that what doesn't meet its condition is sorted first.
func FalseFirst(a, b bool) int {
	switch {
	case a == b:
		return 0
	case b:
		return -1
	}
	return 1
}
