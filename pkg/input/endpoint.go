package input

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/url"
	"regexp"
	"strings"
)

// needlessBrackets matches https://[127.0.0.1]:2379, which many guides have, and Go's parser refuses.
var needlessBrackets = regexp.MustCompile(`://\[([\w.-]+)\]`)

// ParseEndpoint accepts what etcdctl accepts: a URL, host:port, :port, and unix: or unixs: with the path of a socket,
// which becomes the URL's Opaque. A host alone has port 2379. Without a scheme, the URL is https if secure is set.
func ParseEndpoint(text string, secure bool) (*url.URL, error) {
	text = string(Unquote([]byte(text)))
	scheme, rest, _ := strings.Cut(text, ":")
	switch path := strings.TrimPrefix(rest, "//"); {
	case (scheme == "unix" || scheme == "unixs") && path != "":
		return &url.URL{Scheme: scheme, Opaque: path}, nil
	case strings.Contains(text, "://"):
	case secure:
		text = "https://" + text
	default:
		text = "http://" + text
	}
	u, err := url.Parse(needlessBrackets.ReplaceAllString(text, "://$1"))
	if parse, ok := errors.AsType[*url.Error](err); ok {
		err = parse.Err // the whole text may have a password
	}
	switch {
	case err != nil:
		return nil, err
	case u.Scheme != "http" && u.Scheme != "https":
		return nil, fmt.Errorf("scheme %s is neither http nor https", u.Scheme)
	case u.Hostname() == "" && u.Port() == "":
		return nil, errors.New("it has no host")
	case strings.Trim(u.Path, "/") != "" || u.RawQuery != "" || u.User != nil:
		return nil, errors.New("only scheme, host and port are allowed")
	}
	return &url.URL{Scheme: u.Scheme, Host: net.JoinHostPort(cmp.Or(u.Hostname(), "localhost"), cmp.Or(u.Port(), "2379"))}, nil
}
