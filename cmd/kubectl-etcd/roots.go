package main

// The agent runs in images that have no root certificates. Go uses these only if the system has none.
import _ "golang.org/x/crypto/x509roots/fallback"
