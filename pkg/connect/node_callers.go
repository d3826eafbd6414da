package connect

import (
	"bufio"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"io"
	"net/netip"
	"os"
	"slices"
	"strings"
)

// mostCallers is more than any cluster has members.
const mostCallers = 9

// callers returns the other machines that have, or just had, a connection to a port of this one. Only Linux shows them.
func callers(port int) (found []netip.Addr) {
	for _, name := range []string{"/proc/net/tcp", "/proc/net/tcp6"} {
		if table, err := os.Open(name); err == nil {
			found = append(found, callersIn(table, port)...)
			_ = table.Close() // it was only read
		}
	}
	return found
}

// callersIn reads a table of sockets, as in proc_net(5). An address in it consists of 32-bit words in the machine's byte order.
func callersIn(table io.Reader, port int) (found []netip.Addr) {
	for lines := bufio.NewScanner(table); lines.Scan() && len(found) < mostCallers; {
		fields := strings.Fields(lines.Text())
		if len(fields) < 3 || !strings.HasSuffix(fields[1], fmt.Sprintf(":%04X", port)) {
			continue
		}
		remote, _, _ := strings.Cut(fields[2], ":")
		raw, _ := hex.DecodeString(remote) // what is cut short is no address
		for i := 0; i+4 <= len(raw); i += 4 {
			binary.NativeEndian.PutUint32(raw[i:], binary.BigEndian.Uint32(raw[i:]))
		}
		address, _ := netip.AddrFromSlice(raw)
		if address = address.Unmap(); address.IsGlobalUnicast() && !slices.Contains(found, address) {
			found = append(found, address)
		}
	}
	return found
}
