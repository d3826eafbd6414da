package store

import (
	"cmp"
	"net/url"
	"path"
	"strings"
)

// localOptions mean something only on the machine on which they were typed, or nothing at all.
var localOptions = []string{"profile", "private_key_path", "awssdk", "rate_limiter_capacity"}

// String returns the shortest form of the location that leads to the same place on another machine. It has no secrets.
// It may need quotes in a shell.
func (l Location) String() string {
	if l.scheme == "" {
		return l.folder
	}
	options := l.options()
	for _, name := range localOptions {
		options.Del(name)
	}
	if l.scheme == s3Scheme {
		dropS3Defaults(options)
	}
	l.query = options.Encode()
	if server, err := url.Parse(l.Endpoint()); err == nil && server.Host != "" {
		rest := l
		options.Del("endpoint")
		rest.query = options.Encode()
		short := server.String() + "/" + strings.TrimPrefix(rest.Text(), s3Scheme+"://")
		// It is another place if the endpoint has a path, or if its host implies a bucket or another kind of store.
		if read, err := parseLocation(short); err == nil && read.Endpoint() == l.Endpoint() && read.bucket == l.bucket && read.prefix == l.prefix {
			return short
		}
	}
	return l.Text()
}

// dropS3Defaults removes the options that say what would be assumed without them.
func dropS3Defaults(options url.Values) {
	endpoint := options.Get("endpoint")
	usual := newS3Server(Location{}, endpoint, "", 0).dialect.Load()
	if options.Get("region") == usual.region {
		options.Del("region")
	}
	if isTrue(options, "use_path_style") == usual.pathStyle {
		options.Del("use_path_style")
	}
	if endpoint != "" {
		options.Del("disable_https") // the endpoint has the scheme
	}
}

// With returns the location together with what variables such as those in [Access.Env] say about its place: the server
// and the region for S3, and the account for Azure. It ignores values that OpenBucketWith refuses.
func (l Location) With(env map[string]string) Location {
	getenv := func(name string) string { return unquote(env[name]) }
	switch l.scheme {
	case s3Scheme:
		endpoint, _ := parseEndpoint(cmp.Or(getenv("AWS_ENDPOINT_URL_S3"), getenv("AWS_ENDPOINT_URL")), l.bucket, isTrue(l.options(), "disable_https"))
		return l.atS3(endpoint, cmp.Or(getenv("AWS_REGION"), getenv("AWS_DEFAULT_REGION")))
	case azureScheme:
		return l.atAzure(azureEnv(getenv))
	}
	return l
}

// atS3 adds a server and a region, unless the location has its own.
func (l Location) atS3(endpoint, region string) Location {
	options := l.options()
	if endpoint != "" && !options.Has("endpoint") {
		options.Set("endpoint", endpoint)
	}
	if regionName.MatchString(region) && !options.Has("region") {
		options.Set("region", region)
	}
	l.query = options.Encode()
	return l
}

// atAzure replaces the options with those that lead to the container's URL without any variable.
func (l Location) atAzure(env map[string]string) Location {
	address, err := azureURL(l, env)
	if client, clientErr := azureClient(l, env, nil); clientErr == nil { // a connection string may name another server
		address, err = client.URL(), nil
	}
	u, parseErr := url.Parse(address)
	if err != nil || parseErr != nil {
		return l
	}
	options := url.Values{}
	account, domain, _ := strings.Cut(u.Host, ".")
	switch inPath, named := strings.Trim(path.Dir(u.Path), "/"), azureAccount(l, env); {
	case inPath != "":
		account, domain = inPath, u.Host
		options.Set("localemu", "true")
	case account != named && !strings.Contains("."+domain, ".blob."):
		account, domain = cmp.Or(named, account), u.Host
		options.Set("cdn", "true")
	}
	options.Set("storage_account", account)
	if domain != azureDomain {
		options.Set("domain", domain)
	}
	if u.Scheme != "https" {
		options.Set("protocol", u.Scheme)
	}
	l.query = options.Encode()
	return l
}

// below returns the location of a folder in the bucket, as String does.
func (b *Bucket) below(folder string) string {
	if place, query, ok := strings.Cut(b.name, "?"); ok && b.dir == "" {
		return place + "/" + folder + "?" + query
	}
	return b.name + "/" + folder
}
