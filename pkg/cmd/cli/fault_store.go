package cli

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

const storeVariables = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for s3://, AZURE_STORAGE_ACCOUNT and AZURE_STORAGE_KEY for azblob://, GOOGLE_APPLICATION_CREDENTIALS for gs://"

// SecretVariables names the keys of each kind of store in an agent's Secret.
const SecretVariables = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for s3://, AZURE_STORAGE_KEY or a service principal for azblob://, " +
	"the content of a key file as GOOGLE_APPLICATION_CREDENTIALS_JSON for gs://"

var (
	otherServerHint = command.Textf("s3://BUCKET means AWS, unless an endpoint is set; for another S3 server, write https://HOST/BUCKET/PREFIX")
	withCA          = rerun.Set("--store-ca", rerun.File)
)

// StoreRules are for a failure of the archive's store.
var StoreRules = rules{
	is(store.ErrPathStyle, "remove the option use_path_style from the location, or give it the other value"),
	is(store.ErrRegion, "add the bucket's region to the location as ?region=REGION, or set AWS_REGION; an endpoint must be the one of that region"),
	is(store.ErrNoBucket, "correct the bucket's name, or create the bucket first; if it is a share, mount it again").and(otherServerHint),
	is(store.ErrNoKeys, "set the store's keys in the environment: %s", storeVariables),
	is(store.ErrWrongKeys, "correct or renew the keys: %s", storeVariables).and(otherServerHint),
	is(store.ErrNoStaticKeys, "your own login can't be copied, so create a key for the backup: a service account's key file in GOOGLE_APPLICATION_CREDENTIALS for gs://, AZURE_STORAGE_KEY or AZURE_TENANT_ID, AZURE_CLIENT_ID and AZURE_CLIENT_SECRET for azblob://"),
	is(store.ErrDenied, "allow these keys to list the bucket, and to read, write and delete its objects; in S3: s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject, s3:AbortMultipartUpload"),
	is(store.ErrClock, "correct the clock of this machine or of the store; to see this machine's: date -u"),
	is(store.ErrUnknownCA, "pass the certificate of the CA that signed it: %s", withCA),
	is(store.ErrCA, "pass a file that contains BEGIN CERTIFICATE: %s", withCA),
	is(store.ErrServerName, "write one of the certificate's names as the host in the location or in AWS_ENDPOINT_URL"),
	is(store.ErrExpired, "renew the store's certificate; if it has not expired, correct this machine's clock"),
	is(store.ErrPlainHTTP, "use the store's port for HTTPS; or, in a network that you trust, start its address with http://"),
	is(store.ErrNotStore, "use the address of the store's API, not of its web console, and without the bucket in the endpoint; check HTTPS_PROXY and any proxy in front of the store"),
	is(store.ErrUnavailable, "check the store's status and logs, then run this again: %s", SameAgain),
	is(store.ErrUnreachable, "check the store's address, the network and HTTPS_PROXY, then run this again: %s", SameAgain),
}
