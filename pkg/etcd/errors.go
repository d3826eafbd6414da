package etcd

import "errors"

var (
	// ErrIncomplete means that a snapshot stream ended before its SHA-256.
	ErrIncomplete = errors.New("snapshot stream ended early")
	// ErrHashMismatch means that a snapshot does not match the SHA-256 at its end.
	ErrHashMismatch = errors.New("snapshot does not match its sha256")
	// ErrServerName means that the server's certificate is for another name.
	ErrServerName = errors.New("certificate is for another name")
	// ErrUntrusted means that the server's certificate was not signed by a trusted CA.
	ErrUntrusted = errors.New("certificate is signed by an unknown authority")
	// ErrExpired means that the server's or the client's certificate has expired, or is not valid yet.
	ErrExpired = errors.New("certificate has expired or is not yet valid")
	// ErrClientCert means that the member refused our client certificate, or needs one.
	ErrClientCert = errors.New("client certificate refused")
	// ErrNeedsTLS means that the member speaks TLS, and the client doesn't.
	ErrNeedsTLS = errors.New("this port needs TLS (https)")
	// ErrNoTLS means that the client speaks TLS, and the member doesn't.
	ErrNoTLS = errors.New("this port has no TLS (https)")
	// ErrProxy means that an endpoint is etcd's gRPC proxy, which hides the members.
	ErrProxy = errors.New("this is a gRPC proxy, not a member")
	// ErrPermission means that etcd's own roles don't allow this user to do that.
	ErrPermission = errors.New("not allowed by etcd's roles")
	// ErrLogin means that etcd needs a user name and password, or refused them.
	ErrLogin = errors.New("login to etcd refused")
)
