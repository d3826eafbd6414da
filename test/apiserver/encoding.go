package apiserver

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/kubernetes/scheme"
)

var errNoPath = Error(http.StatusNotFound, "the server could not find the requested resource")

// Encode sets the kind of a built-in object, and returns its JSON.
func Encode(object runtime.Object) string {
	kinds, _, err := scheme.Scheme.ObjectKinds(object)
	if err != nil {
		panic(err)
	}
	object.GetObjectKind().SetGroupVersionKind(kinds[0])
	text, _ := json.Marshal(object) // it is a type of the scheme
	return string(text)
}

// Decode returns the built-in object that a client has sent, as JSON or protobuf.
func Decode[T runtime.Object](r *http.Request) (T, error) {
	var none T
	body, err := io.ReadAll(r.Body)
	if err != nil {
		return none, err
	}
	decoded, err := runtime.Decode(scheme.Codecs.UniversalDeserializer(), body)
	if err != nil {
		return none, apierrors.NewBadRequest(err.Error())
	}
	object, ok := decoded.(T)
	if !ok {
		return none, apierrors.NewBadRequest(fmt.Sprintf("got %T, want %T", decoded, none))
	}
	return object, nil
}

// List returns the JSON of a list at a revision, with the JSON of its items.
func (t Type) List(revision int64, items ...string) string {
	kind := ""
	if t.Kind != "" {
		kind = t.Kind + "List"
	}
	const list = `{"apiVersion": %q, "kind": %q, "metadata": {"resourceVersion": "%d"}, "items": [%s]}`
	return fmt.Sprintf(list, t.APIVersion, kind, revision, strings.Join(items, ","))
}

// Error returns an error with an HTTP status, and the reason that Kubernetes has for that.
func Error(code int, message string) *apierrors.StatusError {
	err := apierrors.NewGenericServerResponse(code, "", schema.GroupResource{}, "", "", 0, false)
	err.ErrStatus.Message = message
	return err
}

// Fail answers with the Status of err. If that has none, it is an internal error.
func Fail(w http.ResponseWriter, err error) {
	known, ok := errors.AsType[*apierrors.StatusError](err)
	if !ok {
		known = apierrors.NewInternalError(err)
	}
	status := known.Status()
	write(w, int(status.Code), Encode(&status))
}
