// Package archive finds a moment in a stored archive, and reads the changes that lead to it.
//
// [Plan] chooses the full backup and the segments for a revision or a time. [ReadChain] returns their records in order, and
// checks that the segments of different writers agree. Restores, the views of the past and the agent's checks all read this way.
package archive
