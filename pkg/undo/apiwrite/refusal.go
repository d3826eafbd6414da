package apiwrite

import (
	"encoding/base64"
	"errors"
	"net/http"
	"net/url"
	"regexp"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/deadline"
	"github.com/kubectl-etcd/kubectl-etcd/pkg/past"
)

// IsUnanswered reports whether a request got no answer. It may still have been carried out.
func IsUnanswered(err error) bool {
	_, ok := errors.AsType[*url.Error](err)
	return ok
}

// MayPass reports whether a request has failed for a reason that often ends by itself, such as an election in etcd, an overloaded API
// server, an expired token or a broken connection.
func MayPass(err error) bool {
	answer, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		return err != nil && !meta.IsNoMatchError(err)
	}
	busy := apierrors.IsTooManyRequests(err) || apierrors.IsConflict(err)
	return busy || apierrors.IsUnauthorized(err) || answer.Status().Code >= http.StatusInternalServerError
}

// The API server's words for a webhook that it can't call, and the host under which it calls a Service (ErrCallingWebhook in
// k8s.io/apiserver's pkg/util/webhook/error.go, and HookClient in its client.go).
var (
	failedWebhook = regexp.MustCompile(`failed calling webhook|conversion webhook for`)
	serviceHost   = regexp.MustCompile(`https://[a-z0-9-]+\.([a-z0-9-]+)\.svc\b`)
)

// FailedWebhook reports whether the API server could not call a webhook. It also returns the namespace of the webhook's
// Service, or "" if the error doesn't name it, for example if the Service has no endpoints.
func FailedWebhook(err error) (namespace string, failed bool) {
	if err == nil || !failedWebhook.MatchString(err.Error()) {
		return "", false
	}
	if host := serviceHost.FindStringSubmatch(err.Error()); host != nil {
		namespace = host[1]
	}
	return namespace, true
}

// denial comes before the text that a webhook or an admission policy has written.
var denial = regexp.MustCompile(`denied (the )?request: `)

// Conceal returns an answer of the API server without the values of those objects that are Secrets. A webhook or a policy may repeat
// them, also in part or with escapes. Its whole text is left out then.
func Conceal(answer error, objects ...*unstructured.Unstructured) error {
	if answer == nil {
		return nil
	}
	var contents []map[string]any
	for _, object := range objects {
		contents = append(contents, object.Object)
	}
	text := past.ConcealText(answer.Error(), contents...)
	if at := denial.FindStringIndex(text); at != nil && repeatsValue(text[at[1]:], objects) {
		text = text[:at[1]] + "(not shown, because it may repeat a part of the Secret)"
	}
	if text == answer.Error() {
		return answer
	}
	return deadline.Reword(answer, text)
}

// fragment is the length from which a part of a value counts as repeated.
const fragment = 6

// repeatsValue reports whether a text has a part of a Secret's value, plain or in base64.
func repeatsValue(text string, objects []*unstructured.Unstructured) bool {
	parts := map[string]bool{}
	for i := 0; i+fragment <= len(text); i++ {
		parts[text[i:i+fragment]] = true
	}
	for _, value := range secretValues(objects) {
		if len(value) < fragment && value != "" && strings.Contains(text, value) {
			return true
		}
		for i := 0; i+fragment <= len(value); i++ {
			if parts[value[i:i+fragment]] {
				return true
			}
		}
	}
	return false
}

func secretValues(objects []*unstructured.Unstructured) (values []string) {
	for _, object := range objects {
		if object.GetKind() != "Secret" {
			continue
		}
		data, _, _ := unstructured.NestedStringMap(object.Object, "data")
		for _, encoded := range data {
			plain, _ := base64.StdEncoding.DecodeString(encoded) // the API server stores only valid ones
			values = append(values, strings.TrimRight(encoded, "="), strings.TrimSpace(string(plain)))
		}
	}
	return values
}
