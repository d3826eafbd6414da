package store

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/cloud"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"
	"gocloud.dev/blob/azureblob"
)

const azureDomain = "blob.core.windows.net"

// azureVariables are the variables that gocloud.dev/blob/azureblob documents. Its own opener reads them once per
// process, and only from the environment.
var azureVariables = []string{
	"AZURE_STORAGE_ACCOUNT", "AZURE_STORAGE_KEY", "AZURE_STORAGE_SAS_TOKEN", "AZURE_STORAGE_CONNECTION_STRING", "AZURE_STORAGEBLOB_CONNECTIONSTRING",
	"AZURE_STORAGE_DOMAIN", "AZURE_STORAGE_PROTOCOL", "AZURE_STORAGE_IS_CDN", "AZURE_STORAGE_IS_LOCAL_EMULATOR",
}

// azurePrincipal are the variables of a service principal with a secret. The last one is optional.
var azurePrincipal = []string{"AZURE_TENANT_ID", "AZURE_CLIENT_ID", "AZURE_CLIENT_SECRET", "AZURE_AUTHORITY_HOST"}

func (b *Bucket) openAzure(ctx context.Context, l Location, access Access) error {
	roots, err := access.roots()
	if err != nil {
		return err
	}
	env := azureEnv(access.getenv)
	b.name = l.atAzure(env).String()
	options := &container.ClientOptions{ClientOptions: azcore.ClientOptions{
		Transport: newClient(roots, b.limit),
		Retry:     policy.RetryOptions{MaxRetries: 2, RetryDelay: b.limit / 25},
		Telemetry: policy.TelemetryOptions{ApplicationID: "kubectl-etcd"},
	}}
	b.account = &fixedAccount{keys: Login{Env: env, Expires: env["AZURE_STORAGE_KEY"] == "" && env["AZURE_STORAGE_SAS_TOKEN"] != ""}}
	client, err := azureClient(l, env, options)
	switch {
	case !errors.Is(err, ErrNoKeys):
	case !slices.ContainsFunc(azurePrincipal[:3], func(name string) bool { return access.getenv(name) == "" }):
		for _, name := range azurePrincipal {
			if value := access.getenv(name); value != "" {
				env[name] = value
			}
		}
		client, err = azureIdentityClient(l, env, options)
	case access.Env == nil:
		b.account = &fixedAccount{err: fmt.Errorf("%w: neither AZURE_STORAGE_KEY nor AZURE_CLIENT_SECRET is set", ErrNoStaticKeys)}
		client, err = azureIdentityClient(l, env, options)
	}
	if err != nil {
		return err
	}
	b.Bucket, err = azureblob.OpenBucket(ctx, client, nil)
	return err
}

// azureEnv returns those of azureVariables that are set.
func azureEnv(getenv func(string) string) map[string]string {
	env := map[string]string{}
	for _, name := range azureVariables {
		if value := getenv(name); value != "" {
			env[name] = value
		}
	}
	return env
}

// azureClient returns a client with the keys in env, or ErrNoKeys.
func azureClient(l Location, env map[string]string, options *container.ClientOptions) (*container.Client, error) {
	account, key, token := azureAccount(l, env), env["AZURE_STORAGE_KEY"], env["AZURE_STORAGE_SAS_TOKEN"]
	connection := azureConnection(env)
	if connection != "" && token == "" && (key == "" || env["AZURE_STORAGE_ACCOUNT"] == "") {
		return container.NewClientFromConnectionString(connection, l.bucket, options)
	}
	address, err := azureURL(l, env)
	switch {
	case err != nil:
		return nil, err
	case key != "":
		credential, err := container.NewSharedKeyCredential(account, key)
		if err != nil {
			return nil, &failure{ErrWrongKeys, fmt.Errorf("AZURE_STORAGE_KEY: %w", err)}
		}
		return container.NewClientWithSharedKeyCredential(address, credential, options)
	case token != "":
		return container.NewClientWithNoCredential(address+"?"+strings.TrimPrefix(token, "?"), options)
	}
	return nil, &failure{ErrNoKeys, errors.New("AZURE_STORAGE_KEY is missing, or one of AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET")}
}

// azureIdentityClient returns a client that logs in as Azure's tools do, for example with a managed identity.
func azureIdentityClient(l Location, env map[string]string, options *container.ClientOptions) (*container.Client, error) {
	address, err := azureURL(l, env)
	if err != nil {
		return nil, err
	}
	credential, err := azureCredential(env, options.ClientOptions)
	if err != nil {
		return nil, &failure{ErrNoKeys, err}
	}
	return container.NewClient(address, azureTokens{credential}, options)
}

// azureCredential returns the service principal in env, or else Azure's default login.
func azureCredential(env map[string]string, options azcore.ClientOptions) (azcore.TokenCredential, error) {
	tenant, client, secret, authority := env["AZURE_TENANT_ID"], env["AZURE_CLIENT_ID"], env["AZURE_CLIENT_SECRET"], env["AZURE_AUTHORITY_HOST"]
	if secret == "" {
		return azidentity.NewDefaultAzureCredential(nil)
	}
	options.Cloud.ActiveDirectoryAuthorityHost = cmp.Or(authority, cloud.AzurePublic.ActiveDirectoryAuthorityHost)
	// Instance discovery asks the public cloud, which may not know another one, or may be out of reach.
	return azidentity.NewClientSecretCredential(tenant, client, secret, &azidentity.ClientSecretCredentialOptions{ClientOptions: options, DisableInstanceDiscovery: authority != ""})
}

// azureTokens limits the time for getting a token, and marks its failure as ErrNoKeys.
type azureTokens struct{ from azcore.TokenCredential }

func (t azureTokens) GetToken(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*stallLimit)
	defer cancel()
	token, err := t.from.GetToken(ctx, o)
	if refused, ok := errors.AsType[*azidentity.AuthenticationFailedError](err); ok && refused.RawResponse != nil && refused.RawResponse.StatusCode == http.StatusUnauthorized {
		return token, final{&failure{ErrWrongKeys, err}}
	}
	if err != nil {
		return token, final{&failure{ErrNoKeys, err}}
	}
	return token, nil
}

func azureAccount(l Location, env map[string]string) string {
	_, named, _ := strings.Cut(azureConnection(env), "AccountName=")
	named, _, _ = strings.Cut(named, ";")
	return cmp.Or(l.options().Get("storage_account"), env["AZURE_STORAGE_ACCOUNT"], named)
}

func azureConnection(env map[string]string) string {
	return cmp.Or(env["AZURE_STORAGE_CONNECTION_STRING"], env["AZURE_STORAGEBLOB_CONNECTIONSTRING"])
}

// azureURL returns the container's URL. azureblob.NewServiceURL would refuse private clouds and emulators on other
// machines.
func azureURL(l Location, env map[string]string) (string, error) {
	options, account := l.options(), azureAccount(l, env)
	setting := func(option, variable string) string { return cmp.Or(options.Get(option), env[variable]) }
	emulator, _ := strconv.ParseBool(setting("localemu", "AZURE_STORAGE_IS_LOCAL_EMULATOR"))
	cdn, _ := strconv.ParseBool(setting("cdn", "AZURE_STORAGE_IS_CDN"))
	u := url.URL{
		Scheme: cmp.Or(setting("protocol", "AZURE_STORAGE_PROTOCOL"), "https"),
		Host:   cmp.Or(setting("domain", "AZURE_STORAGE_DOMAIN"), azureDomain), Path: "/" + l.bucket,
	}
	switch {
	case account == "":
		return "", errors.New("the storage account is missing: set AZURE_STORAGE_ACCOUNT, or add ?storage_account=NAME")
	case u.Scheme != "http" && u.Scheme != "https":
		return "", errors.New("the option protocol must be http or https")
	case emulator || isLoopback(u.Hostname()):
		u.Path = "/" + account + u.Path
	case !cdn:
		u.Host = account + "." + u.Host
	}
	return u.String(), nil
}
