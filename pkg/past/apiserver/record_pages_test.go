package apiserver

import "testing"

func TestAPageIsBoundedByTheLargestObjects(t *testing.T) {
	var sizes seenSizes
	list := func(small, large int) int64 {
		page := sizes.beginList("secrets")
		for range small {
			sizes.add("secrets", make([]byte, 1000))
		}
		for range large {
			sizes.add("secrets", make([]byte, 1_000_000))
		}
		sizes.endList("secrets")
		return page
	}
	if page := list(5000, 0); page != 0 {
		t.Errorf("the first list has pages of %d", page)
	}
	if page := list(5000, 0); page != largestPage {
		t.Errorf("small objects have pages of %d", page)
	}
	for range 300 { // as a watch shows them
		sizes.add("secrets", make([]byte, 1_000_000))
	}
	if page := list(5000, 3); page != 8 {
		t.Errorf("large objects after small ones have pages of %d", page)
	}
	if page := sizes.beginList("secrets"); page != largestPage {
		t.Errorf("a few large objects lead to pages of %d", page)
	}
	if page := sizes.beginList("secrets"); page != 0 {
		t.Errorf("after a list that has failed, the pages have %d", page)
	}
}
