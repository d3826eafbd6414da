package planner

import (
	"context"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/kubectl-etcd/kubectl-etcd/pkg/registry"
)

// Note is information about some of the objects that come back.
type Note struct {
	Text    string   `json:"text"`
	Objects []Object `json:"objects"`
}

// notes returns what Kubernetes does next with the objects, and what was deleted outside of the cluster.
func (w *world) notes(ctx context.Context, objects []*Object) (notes []Note, err error) {
	for _, o := range objects {
		texts, err := w.notesOf(ctx, o)
		if err != nil {
			return nil, err
		}
		for _, text := range texts {
			notes = AddNote(notes, *o, text)
		}
	}
	return notes, nil
}

// AddNote adds an object to the note that has this text, or to a new one.
func AddNote(notes []Note, o Object, text string) []Note {
	i := slices.IndexFunc(notes, func(n Note) bool { return n.Text == text })
	if i < 0 {
		return append(notes, Note{Text: text, Objects: []Object{o}})
	}
	notes[i].Objects = append(notes[i].Objects, o)
	return notes
}

func (w *world) notesOf(ctx context.Context, o *Object) (texts []string, err error) {
	if w.guessed[o.Lost.Key] {
		return []string{noteGuessed}, nil
	}
	if o.Meta == nil {
		return nil, nil
	}
	if len(o.Owners()) > 0 && w.target.outside(o.Object) {
		where := "is in another namespace"
		if o.Namespace == "" {
			where = "applies to the whole cluster"
		}
		texts = append(texts, "this "+o.Kind+" "+where+", and comes back because its owner does") // each kind gets its own line, so that none is overlooked
	}
	if tool := o.gitOps(); tool != "" {
		texts = append(texts, tool+" manages this; if it has pruned it, pause "+tool+" first, or it does so again")
	}
	for _, finalizer := range o.Meta.Finalizers {
		if strings.Contains(finalizer, ".") && !strings.Contains(finalizer, "kubernetes.io/") && !strings.HasSuffix(finalizer, ".k8s.io") {
			texts = append(texts, "what the finalizer "+finalizer+" deleted outside of the cluster does not come back")
		}
	}
	watched := []string{"services", "jobs", "cronjobs", "validatingwebhookconfigurations", "mutatingwebhookconfigurations", "apiservices", DefinitionType}
	custom := o.Group != "" && o.Resource != "apiservices" && o.Resource != DefinitionType
	if !slices.Contains(watched, o.Resource) || custom {
		return texts, nil
	}
	object, err := registry.Decode(o.Lost.Value)
	if err != nil {
		return nil, err
	}
	switch o.Resource {
	case "services":
		if kind, _, _ := unstructured.NestedString(object.Object, "spec", "type"); kind == string(corev1.ServiceTypeLoadBalancer) {
			texts = append(texts, "gets a new load balancer, perhaps with another address")
		}
	case "jobs":
		if !IsFinishedJob(object) {
			texts = append(texts, "was running, and starts again")
		}
	case "cronjobs":
		texts = append(texts, "may start at once, if it missed a run")
	default:
		for _, service := range ServicesBehind(object) {
			there, err := w.find(ctx, "", service)
			if unlessUnread(err) != nil {
				return nil, err
			}
			if there == nil && err == nil {
				texts = append(texts, "its Service "+service.Namespace+"/"+service.Name+" does not exist, so "+WithoutService[o.Resource])
			}
		}
	}
	return texts, nil
}

// WithoutService says what happens if the Service of a webhook or API service doesn't exist, by resource.
var WithoutService = map[string]string{
	"validatingwebhookconfigurations": "the API server refuses what it should check",
	"mutatingwebhookconfigurations":   "the API server refuses what it should change",
	"apiservices":                     "no namespace can be deleted completely",
	DefinitionType:                    "its custom resources can't be converted to other versions",
}

// ServicesBehind returns the Services that the API server needs because of an object.
func ServicesBehind(object *unstructured.Unstructured) (services []registry.Object) {
	add := func(from map[string]any, path ...string) {
		if service, _, _ := unstructured.NestedMap(from, path...); service != nil {
			namespace, _ := service["namespace"].(string)
			name, _ := service["name"].(string)
			services = append(services, registry.Object{Resource: "services", Namespace: namespace, Name: name})
		}
	}
	add(object.Object, "spec", "service")
	add(object.Object, "spec", "conversion", "webhook", "clientConfig", "service")
	webhooks, _, _ := unstructured.NestedSlice(object.Object, "webhooks")
	for _, webhook := range webhooks {
		if webhook, ok := webhook.(map[string]any); ok && webhook["failurePolicy"] != "Ignore" {
			add(webhook, "clientConfig", "service")
		}
	}
	return services
}

// gitOps returns the tool that keeps an object as a repository says, or "" if it has no marks of one.
func (o *Object) gitOps() string {
	if len(o.Owners()) > 0 { // it has inherited the marks
		return ""
	}
	return registry.MarkedByGitOps(o.Meta.Labels, o.Meta.Annotations)
}
