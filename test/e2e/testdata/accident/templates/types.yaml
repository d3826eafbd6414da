{{- range list "Widget" "Gadget" }}
---
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: {{ lower . }}s.{{ $.Release.Name }}.example.com}
spec:
  group: {{ $.Release.Name }}.example.com
  scope: Namespaced
  names: {plural: {{ lower . }}s, kind: {{ . }}}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
{{- end }}
{{- if .Values.resources }}
{{- range list "Widget" "Gadget" }}
---
apiVersion: {{ $.Release.Name }}.example.com/v1
kind: {{ . }}
metadata: {name: one, namespace: {{ $.Release.Namespace }}}
{{- end }}
{{- end }}
