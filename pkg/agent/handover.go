package agent

import (
	"cmp"
	"net/url"
	"regexp"
	"strings"
	"time"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/warning"
)

// This part of the package decides what of one machine's way to a store must reach the agents, and what can't. An agent's pod
// has only a location, the variables of one Secret, the public CAs and the CAs that it is given.

// StoreProfile returns the AWS profile that a location names, or "", and the location without it.
func StoreProfile(l store.Location) (name string, without store.Location) {
	place, query, _ := strings.Cut(l.Text(), "?")
	options, _ := url.ParseQuery(query) // Text wrote it
	if name = options.Get("profile"); name == "" || l.Scheme() == "" {
		return "", l
	}
	options.Del("profile")
	without, err := store.ParseLocation(place + "?" + options.Encode())
	if err != nil {
		panic(err) // ParseLocation reads what Text returns
	}
	return name, without
}

// StoreServer returns the URL to which the requests for a bucket go. The location must be complete.
func StoreServer(l store.Location) *url.URL {
	u, _ := url.Parse(l.Text()) // Text wrote it
	options := u.Query()
	switch endpoint, err := url.Parse(l.Endpoint()); {
	case err == nil && endpoint.Host != "":
		return endpoint
	case l.Scheme() == "gs":
		return &url.URL{Scheme: "https", Host: "storage." + cmp.Or(options.Get("universe_domain"), "googleapis.com")}
	case l.Scheme() == "s3":
		return &url.URL{Scheme: "https", Host: u.Host + ".s3." + cmp.Or(options.Get("region"), "us-east-1") + ".amazonaws.com"}
	}
	host := cmp.Or(options.Get("domain"), "blob.core.windows.net")
	if !options.Has("localemu") && !options.Has("cdn") {
		host = options.Get("storage_account") + "." + host
	}
	return &url.URL{Scheme: cmp.Or(options.Get("protocol"), "https"), Host: host}
}

// localVariables name a file or a profile, by the scheme whose client reads them.
var localVariables = map[string][]string{
	"s3":     {"AWS_PROFILE", "AWS_CA_BUNDLE", "AWS_CONFIG_FILE", "AWS_SHARED_CREDENTIALS_FILE"},
	"gs":     {"GOOGLE_APPLICATION_CREDENTIALS"},
	"azblob": {"AZURE_CLIENT_CERTIFICATE_PATH"},
}

// dangling returns the variables of a Secret that name a file or a profile.
func dangling(scheme string, env map[string]string) (names []string) {
	for _, name := range localVariables[scheme] {
		if value := strings.TrimSpace(env[name]); value != "" && !strings.HasPrefix(value, "{") { // Google's may be the key itself
			names = append(names, name)
		}
	}
	return names
}

// sasEnd matches the field "signed expiry" of a shared access signature.
var sasEnd = regexp.MustCompile(`(?:^|[?&=])se=([^&;"'\s]+)`)

// tokenEnd returns when the SAS token in the variables for Azure expires, or the zero time if none is used or it doesn't
// say.
func tokenEnd(env map[string]string) time.Time {
	m := sasEnd.FindStringSubmatch(cmp.Or(env["AZURE_STORAGE_SAS_TOKEN"], env["AZURE_STORAGE_CONNECTION_STRING"], env["AZURE_STORAGEBLOB_CONNECTIONSTRING"]))
	if m == nil || env["AZURE_STORAGE_KEY"] != "" {
		return time.Time{}
	}
	text, _ := url.PathUnescape(m[1]) // then no layout fits
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if end, err := time.Parse(layout, text); err == nil {
			return end
		}
	}
	return time.Time{}
}

// loginWarnings returns what will stop agents that have these variables, now or later.
func loginWarnings(scheme string, env map[string]string, now time.Time) (warnings []warning.Warning) {
	for _, name := range dangling(scheme, env) {
		warnings = append(warnings, warning.Advisory(warning.State,
			"the Secret has %s, but the agents' pods have no such file or profile unless their image does: remove it", name))
	}
	if end := tokenEnd(env); scheme == "azblob" && !end.IsZero() && end.Before(now.AddDate(10, 0, 0)) {
		warnings = append(warnings, warning.Advisory(warning.State, "the SAS token expires on %s, and the backup stops then: replace it before",
			end.UTC().Format(time.DateOnly)))
	}
	return warnings
}
