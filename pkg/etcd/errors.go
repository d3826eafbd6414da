package etcd

import (
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/hint"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/command/rerun"
)

var (
	// ErrIncomplete means that a snapshot stream ended before its SHA-256.
	ErrIncomplete = hint.New("snapshot stream ended early", hint.Outcome.Say("%s", notSaved))
	// ErrHashMismatch means that a snapshot does not match the SHA-256 at its end.
	ErrHashMismatch = hint.New("snapshot does not match its sha256", hint.Plain.Say("%s", notSaved))
	// ErrServerName means that the server's certificate is for another name.
	ErrServerName = hint.New("certificate is for another name",
		hint.Login.Say("connect with an address that the certificate contains; list them on a kubeadm control plane node: "+
			"openssl x509 -in /etc/kubernetes/pki/etcd/server.crt -noout -ext subjectAltName"))
	// ErrUntrusted means that the server's certificate was not signed by a trusted CA.
	ErrUntrusted = hint.New("certificate is signed by an unknown authority", hint.Login.Choose(waysToTrust))
	// ErrExpired means that the server's or the client's certificate has expired, or is not valid yet.
	ErrExpired = hint.New("certificate has expired or is not yet valid",
		hint.Login.Say("renew it; with kubeadm, on each control plane node: kubeadm certs renew all; if it has not expired, correct this machine's clock"))
	// ErrClientCert means that the member refused our client certificate, or needs one.
	ErrClientCert = hint.New("client certificate refused", hint.Login.Say("use a client certificate that etcd's CA signed: %s", hint.UseOwnFiles))
	// ErrNeedsTLS means that the member speaks TLS, and the client doesn't.
	ErrNeedsTLS = hint.New("this port needs TLS (https)",
		hint.Login.Say("write the endpoints with https://, and pass etcd's certificates: %s", hint.UseOwnFiles.Set("--endpoints", rerun.URL)))
	// ErrNoTLS means that the client speaks TLS, and the member doesn't.
	ErrNoTLS = hint.New("this port has no TLS (https)",
		hint.Login.Say("write the endpoints with http://: %s", rerun.Set("--endpoints", rerun.URL)))
	// ErrProxy means that an endpoint is etcd's gRPC proxy, which hides the members.
	ErrProxy = hint.New("this is a gRPC proxy, not a member",
		hint.Login.Say("connect to the members themselves: %s", rerun.Set("--endpoints", rerun.URL)))
	// ErrPermission means that etcd's own roles don't allow this user to do that.
	ErrPermission = hint.New("not allowed by etcd's roles",
		hint.Login.Say("log in as an etcd user with the role root: %s", rerun.Set("--etcd-user", rerun.User)))
	// ErrLogin means that etcd needs a user name and password, or refused them.
	ErrLogin = hint.New("login to etcd refused", hint.Login.Say("%s", hint.LogInToEtcd))
)
