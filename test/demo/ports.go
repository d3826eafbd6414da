package main

import (
	"errors"
	"fmt"
	"net"
	"strconv"
)

// The demo takes a block of ten ports from this range. It is below the ports that the system gives to
// outgoing connections, so none of them takes the port of a member that is stopped.
const (
	firstPort = 30000
	lastPort  = 32000
	blockSize = 10
)

// block is a range of free ports on the loopback address.
type block struct {
	first int
	// links listen on its first ports, one for each member. As long as they do, other demos take another block.
	links []net.Listener
}

func (b block) client(member int) string { return address(b.first + members + member) }
func (b block) peer(member int) string   { return address(b.first + 2*members + member) }
func (b block) unused() string           { return address(b.first + 3*members) }

func address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

// claimPorts returns the first block in which all ports are free.
func claimPorts() (b block, err error) {
	for first := firstPort; first < lastPort; first += blockSize {
		if b, err = claimBlock(first); err == nil {
			return b, nil
		}
	}
	return block{}, fmt.Errorf("find %d free ports from %d to %d: %w", blockSize, firstPort, lastPort, err)
}

func claimBlock(first int) (block, error) {
	var listeners []net.Listener
	for port := first; port < first+blockSize; port++ {
		listener, err := net.Listen("tcp", address(port))
		if err != nil {
			return block{}, errors.Join(err, closeAll(listeners))
		}
		listeners = append(listeners, listener)
	}
	return block{first: first, links: listeners[:members]}, closeAll(listeners[members:])
}

func closeAll(listeners []net.Listener) (err error) {
	for _, listener := range listeners {
		err = errors.Join(err, listener.Close())
	}
	return err
}
