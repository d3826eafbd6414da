{{/* What the pods of the DaemonSet and the CronJob have in common. The tests compare both with agent manifest.
After helm upgrade --reuse-values, the values that an older chart lacks are missing. So their defaults are here too. */}}

{{- define "agent.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
hostNetwork: true
{{- with .Values.imagePullSecrets }}
imagePullSecrets: {{- toYaml . | nindent 2 }}
{{- end }}
{{- with .Values.nodeSelector }}
nodeSelector: {{- toYaml . | nindent 2 }}
{{- end }}
tolerations: {{- .Values.tolerations | default (list (dict "operator" "Exists")) | toYaml | nindent 2 }}
securityContext:
  runAsUser: 0
  seccompProfile: {type: RuntimeDefault}
  seLinuxOptions: {type: spc_t}
affinity: {{- mustMergeOverwrite (include "agent.affinity" . | fromYaml) (.Values.affinity | default dict) | toYaml | nindent 2 }}
{{- end }}

{{/* etcd's nodes have one of these roles. k3s and RKE2 give the role etcd to exactly those. */}}
{{- define "agent.affinity" -}}
nodeAffinity:
  requiredDuringSchedulingIgnoredDuringExecution:
    nodeSelectorTerms:
      {{- range include "agent.rancher" . | empty | ternary (list "control-plane" "master" "etcd") (list "etcd") }}
      - matchExpressions:
          - {key: node-role.kubernetes.io/{{ . }}, operator: Exists}
        {{- with $.Values.node }}
        matchFields:
          - {key: metadata.name, operator: In, values: [{{ quote . }}]}
        {{- end }}
      {{- end }}
{{- end }}

{{/* agent.container takes the chart as root, and whether it uses a node's folder, which may belong to any user. So may a
key that is not kubeadm's. */}}
{{- define "agent.container" -}}
{{- $key := .root.Values.etcd.key }}
{{- $kubeadms := or (hasPrefix "/etc/kubernetes/" $key) (hasSuffix "/healthcheck-client.key" $key) -}}
image: {{ include "agent.image" .root | quote }}
imagePullPolicy: IfNotPresent
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]{{ if or .folder (not $kubeadms) }}, add: [DAC_OVERRIDE]{{ end }}}
resources: {{- .root.Values.resources | default (fromYaml "{requests: {cpu: 50m, memory: 128Mi}, limits: {memory: 1Gi}}") | toYaml | nindent 2 }}
{{- end }}

{{/* agent.args prints a list of arguments. A doubled $ keeps the kubelet from replacing $(NAME) with a variable. */}}
{{- define "agent.args" -}}
args:
{{- range . }}
  - {{ include "agent.text" . | replace "$" "$$" | quote }}
{{- end }}
{{- end }}

{{- define "agent.certFlags" -}}
--cacert /etcd-certs/ca.crt --cert /etcd-certs/client.crt --key /etcd-certs/client.key
{{- end }}

{{/* A file with {node} in its name is selected from its folder. */}}
{{- define "agent.subPath" -}}
{{ if contains "{node}" (base .) }}, subPathExpr: {{ base . | replace "{node}" "$(KUBECTL_ETCD_AGENT_NODE)" | quote }}{{ end }}
{{- end }}

{{- define "agent.hostPath" -}}
{{ if contains "{node}" (base .) }}{path: {{ dir . | quote }}, type: Directory}{{ else }}{path: {{ quote . }}, type: File}{{ end }}
{{- end }}

{{- define "agent.mounts" -}}
- {name: ca, mountPath: /etcd-certs/ca.crt, readOnly: true{{ include "agent.subPath" .Values.etcd.ca }}}
- {name: cert, mountPath: /etcd-certs/client.crt, readOnly: true{{ include "agent.subPath" .Values.etcd.cert }}}
- {name: key, mountPath: /etcd-certs/client.key, readOnly: true{{ include "agent.subPath" .Values.etcd.key }}}
- {name: scratch, mountPath: /scratch}
{{- end }}

{{/* The three files are mounted one by one, so that a pod without nodeFiles can't read the CA's private key. */}}
{{- define "agent.volumes" -}}
- {name: ca, hostPath: {{ include "agent.hostPath" .Values.etcd.ca }}}
- {name: cert, hostPath: {{ include "agent.hostPath" .Values.etcd.cert }}}
- {name: key, hostPath: {{ include "agent.hostPath" .Values.etcd.key }}}
- {name: scratch, emptyDir: {}}
{{- end }}

{{/* agent.archiveArgs prints the arguments that any agent has, as a JSON list of strings. */}}
{{- define "agent.archiveArgs" -}}
{{- $v := .Values }}
{{- $metrics := or $v.metrics.enabled $v.podMonitor.enabled }}
{{- $args := list "--archive" $v.archive "--archive-name" (include "agent.archiveName" .) }}
{{- with include "agent.clusterUID" . }}{{ $args = concat $args (list "--cluster-uid" .) }}{{ end }}
{{- $args = concat $args (list "--every" $v.every "--flush" $v.flush "--spool-max" $v.spoolMax "--rate" $v.rate) }}
{{- range $v.recipients }}{{ $args = concat $args (list "--recipient" (trim .)) }}{{ end }}
{{- if $v.noEncryption }}{{ $args = append $args "--no-encryption" }}{{ end }}
{{- if $metrics }}{{ $args = concat $args (list "--metrics" (printf ":%d" (int $v.metrics.port))) }}{{ end }}
{{- $keep := include "agent.keep" . | fromYaml }}
{{- range $rule := list "last" "hourly" "daily" "weekly" "monthly" "within" }}
  {{- with get $keep $rule }}{{ $args = concat $args (list (print "--keep-" $rule) .) }}{{ end }}
{{- end }}
{{- with $keep.maxSize }}{{ $args = concat $args (list "--max-size" .) }}{{ end }}
{{- if $keep.all }}{{ $args = append $args "--keep-all" }}{{ end }}
{{- $dropped := $v.droppedRules | default list }}
{{- range $rule := list "last" "within" "hourly" "daily" "weekly" "monthly" "all" }}
  {{- if and (not (kindIs "invalid" (index $keep $rule))) (not (index $keep $rule)) }}{{ $dropped = append $dropped (print "keep-" $rule) }}{{ end }}
{{- end }}
{{- with $dropped }}{{ $args = concat $args (list "--drop-rule" (uniq . | join ",")) }}{{ end }}
{{- range $v.droppedRecipients }}
  {{- $key := trim . }}
  {{- $args = concat $args (list "--drop-recipient" (hasPrefix "age1" $key | ternary (trunc 20 $key) $key)) }}
{{- end }}
{{- if $v.admitKeys }}{{ $args = concat $args (list "--overrule" "archive-keys") }}{{ end }}
{{- $texts := list }}
{{- range $args }}{{ $texts = append $texts (include "agent.text" .) }}{{ end }}
{{- toJson $texts }}
{{- end }}
