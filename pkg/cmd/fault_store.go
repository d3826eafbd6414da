package cmd

import (
	"errors"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/command"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/store"
)

// storeHints returns the hints for a failure of the archive's store, or nil.
func storeHints(err error) []command.Text {
	const variables = "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY for s3://, AZURE_STORAGE_ACCOUNT and AZURE_STORAGE_KEY for azblob://, GOOGLE_APPLICATION_CREDENTIALS for gs://"
	otherServer := command.Textf("s3://BUCKET means AWS, unless an endpoint is set; for another S3 server, write https://HOST/BUCKET/PREFIX")
	withCA := command.Again("--ca-file", "FILE")
	for _, known := range []struct {
		err   error
		hints []command.Text
	}{
		{store.ErrPathStyle, texts("remove the option use_path_style from the location, or give it the other value")},
		{store.ErrRegion, texts("add the bucket's region to the location as ?region=REGION, or set AWS_REGION; an endpoint must be the one of that region")},
		{store.ErrNoBucket, []command.Text{command.Textf("correct the bucket's name, or create the bucket first; if it is a share, mount it again"), otherServer}},
		{store.ErrNoKeys, texts("set the store's keys in the environment: %s", variables)},
		{store.ErrWrongKeys, []command.Text{command.Textf("correct or renew the keys: %s", variables), otherServer}},
		{store.ErrNoStaticKeys, texts("create a key that can be stored in a Secret, or give the agent a service account with a workload identity")},
		{store.ErrDenied, texts("allow these keys to list the bucket, and to read, write and delete its objects; in S3: s3:ListBucket, s3:GetObject, s3:PutObject, s3:DeleteObject, s3:AbortMultipartUpload")},
		{store.ErrClock, texts("correct the clock of this machine or of the store; to see this machine's: date -u")},
		{store.ErrUnknownCA, texts("pass the certificate of the CA that signed it: %s", withCA)},
		{store.ErrCA, texts("pass a file that contains BEGIN CERTIFICATE: %s", withCA)},
		{store.ErrServerName, texts("write one of the certificate's names as the host in the location or in AWS_ENDPOINT_URL")},
		{store.ErrExpired, texts("renew the store's certificate; if it has not expired, correct this machine's clock")},
		{store.ErrPlainHTTP, texts("use the store's port for HTTPS; or, in a network that you trust, start its address with http://")},
		{store.ErrNotStore, texts("use the address of the store's API, not of its web console, and without the bucket in the endpoint; check HTTPS_PROXY and any proxy in front of the store")},
		{store.ErrUnavailable, texts("check the store's status and logs, then run this again: %s", sameAgain)},
		{store.ErrUnreachable, texts("check the store's address, the network and HTTPS_PROXY, then run this again: %s", sameAgain)},
	} {
		if errors.Is(err, known.err) {
			return known.hints
		}
	}
	return nil
}
