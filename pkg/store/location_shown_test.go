package store

import (
	"os"
	"strings"
	"testing"
)

func TestShownLocationWorksElsewhere(t *testing.T) {
	const profiles = "[profile lab]\nregion = garage\nendpoint_url = http://127.0.0.1:1\n"
	for _, test := range []struct{ location, env, want string }{
		{"s3://bucket/etcd", "AWS_REGION=us-east-1", "s3://bucket/etcd"},
		{"s3://bucket/etcd", "AWS_REGION=us-gov-west-1", "s3://bucket/etcd?region=us-gov-west-1"},
		{"s3://id:S3CRET@bucket/eu%20west?endpoint=https://id:S3CRET@minio.test:9000&use_path_style=true", "", "https://minio.test:9000/bucket/eu%20west"},
		{"s3://bucket/etcd", "AWS_ENDPOINT_URL=minio.test", "https://minio.test/bucket/etcd"},
		{"s3://bucket", "AWS_ENDPOINT_URL_S3=http://[::1]:9000", "http://[::1]:9000/bucket"},
		{"s3://bucket/etcd", "AWS_ENDPOINT_URL=https://s3.us-west-004.backblazeb2.com", "https://s3.us-west-004.backblazeb2.com/bucket/etcd"},
		{"s3://bucket/etcd?profile=lab", "", "http://127.0.0.1:1/bucket/etcd?region=garage"},
		{"s3://bucket/etcd?endpoint=https://gateway.test/s3", "", "s3://bucket/etcd?endpoint=https://gateway.test/s3"},
		{"s3://bucket/etcd?endpoint=https://storage.googleapis.com", "", "s3://bucket/etcd?endpoint=https://storage.googleapis.com"},
		{"https://oss.test/bucket?use_path_style=false&prefix=etcd", "", "https://oss.test/bucket?use_path_style=false&prefix=etcd"},
		{"gs://bucket/etcd?anonymous=true&private_key_path=/key", "", "gs://bucket/etcd?anonymous=true"},
		{"azblob://c/etcd", "AZURE_STORAGE_ACCOUNT=acme AZURE_STORAGE_SAS_TOKEN=sig=S3CRET", "azblob://c/etcd?storage_account=acme"},
		{
			"azblob://c/etcd", "AZURE_STORAGE_CONNECTION_STRING=AccountName=acme;AccountKey=a2V5;EndpointSuffix=core.chinacloudapi.cn",
			"azblob://c/etcd?domain=blob.core.chinacloudapi.cn&storage_account=acme",
		},
		{
			"azblob://c", "AZURE_STORAGE_CONNECTION_STRING=BlobEndpoint=https://acme.blob.core.windows.net/;SharedAccessSignature=sig=S3CRET",
			"azblob://c?storage_account=acme",
		},
		{
			"azblob://c", "AZURE_STORAGE_CONNECTION_STRING=AccountName=dev;AccountKey=a2V5;BlobEndpoint=http://azurite:10000/dev",
			"azblob://c?domain=azurite:10000&localemu=true&protocol=http&storage_account=dev",
		},
	} {
		t.Run(test.want, func(t *testing.T) {
			if err := os.WriteFile(cleanAWS(t), []byte(profiles), 0o600); err != nil {
				t.Fatal(err)
			}
			shown := func(location string, env map[string]string) string {
				bucket, err := OpenBucketWith(t.Context(), location, false, Access{Env: env})
				if err != nil {
					t.Fatal(err)
				}
				defer bucket.Close()
				return bucket.String()
			}
			env := map[string]string{}
			for variable := range strings.FieldsSeq(test.env) {
				name, value, _ := strings.Cut(variable, "=")
				env[name] = value
				t.Setenv(name, value)
			}
			if got := shown(test.location, nil); got != test.want {
				t.Errorf("shown as %s", got)
			}
			if got := shown(test.want, map[string]string{"AZURE_STORAGE_KEY": "a2V5"}); got != test.want {
				t.Errorf("on another machine it is %s", got)
			}
			if l, _ := ParseLocation(test.location); test.env != "" && l.With(env).String() != test.want {
				t.Errorf("with the variables of a Secret it is %s", l.With(env))
			}
		})
	}
}

func TestArchiveLocationKeepsOptionsLast(t *testing.T) {
	bucket, err := OpenBucketWith(t.Context(), "http://127.0.0.1:1/bucket/etcd?region=eu", false, Access{Env: map[string]string{}})
	if err != nil {
		t.Fatal(err)
	}
	defer bucket.Close()
	archive, err := NewArchive(bucket, ArchiveID{"prod", "main"}, Keys{})
	if want := "http://127.0.0.1:1/bucket/etcd/prod/main?region=eu"; err != nil || archive.Location() != want {
		t.Errorf("%s, %v, want %s", archive.Location(), err, want)
	}
}
