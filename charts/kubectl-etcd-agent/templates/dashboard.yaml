{{- if .Values.dashboard.enabled }}
{{- $archive := include "agent.archiveLabel" . }}
{{- $dashboard := .Files.Get "dashboard.json" | mustFromJson }}
{{- /* Grafana refuses two dashboards with the same UID or title, so each release has its own. */}}
{{- $uid := print "kubectl-etcd-" (sha256sum $archive | trunc 12) }}
{{- $_ := set $dashboard "uid" $uid }}
{{- $_ = set $dashboard "title" (print $dashboard.title ": " $archive) }}
{{- $_ = set (last $dashboard.templating.list) "current" (dict "text" $archive "value" $archive) -}}

apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ print .Release.Name "-dashboard" | quote }}
  namespace: {{ .Values.dashboard.namespace | default .Release.Namespace | quote }}
  labels: {{- merge (include "agent.labels" . | fromYaml) .Values.dashboard.labels | toYaml | nindent 4 }}
data:
  {{ $uid }}.json: | {{- toPrettyJson $dashboard | nindent 4 }}
{{- end }}
