{{/* agent.text prints a value as the user wrote it. A number from a values file would become 1e+06. */}}
{{- define "agent.text" -}}
{{ kindIs "string" . | ternary . (toJson .) }}
{{- end }}

{{/* agent.seconds converts a duration that the schema allows, such as 1h30m. */}}
{{- define "agent.seconds" -}}
{{- $sum := 0 }}
{{- range $unit, $seconds := dict "h" 3600 "m" 60 "s" 1 }}
  {{- $sum = regexFind (print "[0-9]+" $unit) (toString $) | trimSuffix $unit | atoi | mul $seconds | add $sum }}
{{- end }}
{{- $sum }}
{{- end }}

{{- define "agent.image" -}}
{{ .Values.image | default (index .Chart.Annotations "kubectl-etcd.dev/image") | required "image is missing, because this chart is not from a release: build one with make image, push it, and add --set image=REGISTRY/kubectl-etcd:TAG" }}
{{- end }}

{{/* agent.clusterUID is empty with helm template and Argo CD, unless the user has set it. */}}
{{- define "agent.clusterUID" -}}
{{- if .Values.clusterUID }}
  {{- .Values.clusterUID }}
{{- else }}
  {{- lookup "v1" "Namespace" "" "kube-system" | dig "metadata" "uid" "" }}
{{- end }}
{{- end }}

{{- define "agent.archiveName" -}}
{{- if .Values.archiveName }}
  {{- .Values.archiveName }}
{{- else }}
  {{- $cluster := regexReplaceAll "[^A-Za-z0-9._]" .Values.clusterName "-" | trimAll "-._" | default "cluster" | trunc 100 }}
  {{- list $cluster (include "agent.clusterUID" . | trunc 8) | compact | join "-" }}
{{- end }}
{{- end }}

{{/* agent.archiveLabel is the value of the label "archive" on this release's metrics. */}}
{{- define "agent.archiveLabel" -}}
{{ include "agent.archiveName" . }}/{{ if .Values.throughAPI }}through-api{{ else }}{{ .Values.etcd.name }}{{ end }}
{{- end }}

{{- define "agent.serviceAccount" -}}
{{ .Values.serviceAccount.name | default (ternary .Release.Name "" .Values.serviceAccount.create) }}
{{- end }}

{{/* agent.heartbeatSecret is the name of the Secret with the heartbeat's URL, or empty for no heartbeat. */}}
{{- define "agent.heartbeatSecret" -}}
{{- if .Values.heartbeatURL }}{{ .Release.Name }}-heartbeat{{ else }}{{ .Values.heartbeatSecret | default "" }}{{ end }}
{{- end }}

{{/* agent.clusterDNS is not empty if the store is a Service. */}}
{{- define "agent.clusterDNS" -}}
{{- if or .Values.clusterDNS (regexMatch `(^https?://|^s3://|endpoint=(https?://)?)[\w-]+\.[\w-]+\.svc([.:/&]|$)` .Values.archive) }}true{{ end }}
{{- end }}

{{/* agent.external is not empty if the values are those of an API server whose etcd is outside kubeadm's pods. */}}
{{- define "agent.external" -}}
{{- $etcd := .Values.etcd }}
{{- if or (hasPrefix "/etc/ssl/etcd/" $etcd.cert) (and (hasSuffix "/apiserver-etcd-client.crt" $etcd.cert) (not (regexMatch `//(localhost|127\.0\.0\.1|\[::1\]):` $etcd.endpoint))) }}true{{ end }}
{{- end }}

{{/* agent.rancher is not empty if the values are those of k3s or RKE2. */}}
{{- define "agent.rancher" -}}
{{- if contains "/server/tls/etcd/" .Values.etcd.ca }}true{{ end }}
{{- end }}

{{/* agent.mayStoreFiles is not empty if the values are those of kubeadm's main etcd, with encryption. */}}
{{- define "agent.mayStoreFiles" -}}
{{- if and (eq .Values.etcd.name "main") (hasPrefix "/etc/kubernetes/pki/etcd/" .Values.etcd.ca) (not (include "agent.external" .)) (not .Values.noEncryption) }}true{{ end }}
{{- end }}

{{/* agent.nodeFiles is the value of --store-node-files: true, false, or empty if nobody has decided. It is true by default only
if the cluster is seen to have no such agents yet. Without a cluster, lookup returns nothing, not even an empty list. */}}
{{- define "agent.nodeFiles" -}}
{{- $files := .Values.nodeFiles | default dict }}
{{- if kindIs "bool" $files.enabled }}
  {{- $files.enabled }}
{{- else if or $files.recipients $files.folders }}
  {{- true }}
{{- else if or .Values.noEncryption .Values.throughAPI }}
{{- else }}
  {{- $installed := lookup "apps/v1" "DaemonSet" .Release.Namespace .Release.Name }}
  {{- range dig "spec" "template" "spec" "containers" list $installed }}
    {{- $args := list }}
    {{- range .args }}{{ $args = append $args (regexReplaceAll "^--node-files=" . "--store-node-files=") }}{{ end }}{{/* its earlier name */}}
    {{- if and (has "--store-node-files=true" $args) (has "--node-files-recipient" $args) }}
      {{- fail "nodeFiles.recipients is missing, and the installed agents have it: set it again, or set nodeFiles.enabled=true to encrypt the CA keys for recipients" }}
    {{- end }}
    {{- range $args }}{{ if hasPrefix "--store-node-files=" . }}{{ trimPrefix "--store-node-files=" . }}{{ end }}{{ end }}
  {{- end }}
  {{- if not (lookup "apps/v1" "DaemonSet" .Release.Namespace "") }}
    {{- if include "agent.mayStoreFiles" . }}
      {{- fail "nodeFiles.enabled is missing, and helm template and Argo CD can't see what the agents do now: set it to true, so that the backup can rebuild lost machines (whoever has the bucket and the private key is then an administrator of the cluster), or to false" }}
    {{- end }}
  {{- else if and (not $installed) .Release.IsInstall }}
    {{- include "agent.mayStoreFiles" . }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "agent.labels" -}}
app.kubernetes.io/name: kubectl-etcd-{{ if .Values.throughAPI }}recorder{{ else }}agent{{ end }}
app.kubernetes.io/instance: {{ quote .Release.Name }}
{{- if not .Values.throughAPI }}
app.kubernetes.io/component: backup
{{- end }}
{{- end }}

{{/* agent.check fails for the mistakes that values.schema.json can't explain. It never prints a key. */}}
{{- define "agent.check" -}}
{{- $v := .Values }}
{{- $folder := hasPrefix "/" $v.archive }}
{{- if not $v.archive }}
  {{- fail "archive is missing: say where to store the backups with --set archive=s3://BUCKET/PREFIX" }}
{{- else if not (or $folder (regexMatch "^(s3|gs|azblob|https?)://[^/?]" $v.archive)) }}
  {{- fail "archive must begin with s3://, gs://, azblob:// or https://, or be the absolute path of a folder" }}
{{- else if regexMatch "^[a-z0-9]+://[^?]*:[^?]*@" $v.archive }}
  {{- fail "archive contains a password: put the credentials into a Secret, and name it in existingSecret" }}
{{- else if eq (clean $v.archive) "/" }}
  {{- fail "archive is the nodes' root folder: use a folder below it, such as /mnt/backups" }}
{{- else if and $v.leaveOut (not $v.throughAPI) }}
  {{- fail "leaveOut works only with throughAPI=true: a backup of etcd has everything" }}
{{- else if and $folder $v.throughAPI }}
  {{- fail "archive is a folder, and with throughAPI the agent mounts none of a node: use a bucket" }}
{{- else if and $folder (not $v.node) (not $v.sharedFolder) }}
  {{- fail "archive is a folder, and each node would have its own: set sharedFolder=true if all control plane nodes mount the same storage there, or else node=NAME" }}
{{- else if and $v.node (dig "nodeAffinity" "requiredDuringSchedulingIgnoredDuringExecution" "" ($v.affinity | default dict)) }}
  {{- fail "node and a required nodeAffinity both choose the nodes: leave out one" }}
{{- else if and $v.sharedFolder (not $folder) }}
  {{- fail "sharedFolder is only for an archive that is a folder: leave out sharedFolder" }}
{{- end }}

{{- if and $v.noEncryption $v.recipients }}
  {{- fail "noEncryption and recipients can't be combined: leave out noEncryption" }}
{{- else if not (or $v.noEncryption $v.recipients) }}
  {{- fail "recipients is missing, because an archive contains every Secret: create a key with kubectl etcd keygen -f archive-key.txt, and add --set recipients[0]=PUBLIC_KEY (noEncryption=true stores plain text)" }}
{{- end }}
{{- range $name, $keys := dict "recipients" $v.recipients "nodeFiles.recipients" ($v.nodeFiles | default dict).recipients }}
  {{- range $i, $key := $keys }}
    {{- if regexMatch "(?i)AGE-SECRET-KEY-|AGE-PLUGIN-|PRIVATE KEY" $key }}
      {{- fail (printf "%s[%d] is a private key: keep it away from the cluster, and use its public key" $name $i) }}
    {{- else if not (regexMatch "^(age1[a-z0-9]+|ssh-(ed25519|rsa) .+)$" (trim $key)) }}
      {{- fail (printf "%s[%d] is not one public key: use the key itself, which begins with age1, ssh-ed25519 or ssh-rsa" $name $i) }}
    {{- end }}
  {{- end }}
{{- end }}
{{- range $i, $key := $v.droppedRecipients }}
  {{- if not (regexMatch "^(age1[a-z0-9]{16,}|ssh-(ed25519|rsa)[ :].+)$" (trim $key)) }}
    {{- fail (printf "droppedRecipients[%d] is not one public key: use the key itself, or its start as the agents print it" $i) }}
  {{- end }}
{{- end }}
{{- if ne (include "agent.nodeFiles" .) "true" }}
{{- else if $v.noEncryption }}
  {{- fail "nodeFiles are stored only encrypted, because they have the CA keys: use recipients instead of noEncryption, or set nodeFiles.enabled=false" }}
{{- else if or (include "agent.rancher" .) (hasPrefix "/etc/ssl/etcd/" $v.etcd.cert) }}
  {{- fail "nodeFiles are only for kubeadm's own etcd: set nodeFiles.enabled=false, and keep the nodes' files yourself" }}
{{- else if ne $v.etcd.name "main" }}
  {{- fail "nodeFiles belong into the archive of the main etcd: set nodeFiles.enabled=false" }}
{{- end }}
{{- if contains "PRIVATE KEY" $v.storeCA }}
  {{- fail "storeCA contains a private key: use only the CA's certificate" }}
{{- else if and $v.storeCA (not (contains "-----BEGIN CERTIFICATE-----" $v.storeCA)) }}
  {{- fail "storeCA is not a certificate in PEM: use --set-file storeCA=FILE" }}
{{- end }}

{{- if and $v.heartbeatURL $v.heartbeatSecret }}
  {{- fail "heartbeatURL and heartbeatSecret can't be combined: leave out one" }}
{{- else if and $v.heartbeatURL (not (regexMatch `^https?://[^/?#:\s]\S*$` (trim (toString $v.heartbeatURL)))) }}
  {{- fail "heartbeatURL must begin with https:// or http:// and a host, and contain no spaces: copy it again from your service" }}
{{- else if not (regexMatch "^[a-z0-9.-]*$" ($v.heartbeatSecret | default "")) }}
  {{- fail "heartbeatSecret is not the name of a Secret: a URL belongs in heartbeatURL" }}
{{- end }}

{{- $keep := include "agent.keep" . | fromYaml }}
{{- $within := $keep.within | default "" }}
{{- if regexMatch "^[0-9.]+m$" $within }}
  {{- fail (printf "keep.within %s would mean minutes, not months: use hours or days, such as 48h or 180d" $keep.within) }}
{{- else if not (regexMatch "^([1-9][0-9]*[hd])?$" $within) }}
  {{- fail (printf "keep.within %q is not a number of hours or days, such as 48h or 14d" $within) }}
{{- else if and $keep.all (omit $keep "all" | values | compact) }}
  {{- fail "keep.all keeps everything: leave out the other values of keep" }}
{{- else if not (values $keep | compact) }}
  {{- fail "no rule is left that says which backups to keep: set one, or keep.all=true" }}
{{- end }}

{{- $proveEvery := include "agent.seconds" $v.proveEvery | atoi }}
{{- if and $proveEvery (lt $proveEvery 300) }}
  {{- fail (printf "proveEvery %s is too short, because a proof reads the whole database: use at least 5m, or 0 for none" $v.proveEvery) }}
{{- else if lt (include "agent.seconds" $v.every | atoi) 300 }}
  {{- fail (printf "every %s is too short, because a full backup reads the whole database: use at least 5m" $v.every) }}
{{- else if lt (include "agent.seconds" $v.flush | atoi) 1 }}
  {{- fail (printf "flush %s is too short: use at least 1s" $v.flush) }}
{{- else if gt (include "agent.seconds" $v.podMonitor.interval | atoi) 60 }}
  {{- fail (printf "podMonitor.interval %s is too long for the alerts: use at most 1m" $v.podMonitor.interval) }}
{{- end }}

{{- $metrics := or $v.metrics.enabled $v.podMonitor.enabled }}
{{- if and $v.serviceAccount.annotations (not $v.serviceAccount.create) }}
  {{- fail "serviceAccount.annotations works only for a new service account: set serviceAccount.create=true" }}
{{- else if and (or $v.prometheusRule.enabled $v.dashboard.enabled) (not $metrics) }}
  {{- fail "prometheusRule and dashboard need metrics: set podMonitor.enabled=true, or metrics.enabled=true if Prometheus finds the agents in another way" }}
{{- else if and $metrics (eq (int $v.metrics.port) (int $v.agentPort)) }}
  {{- fail "metrics.port and agentPort are the same: change one of them" }}
{{- end }}
{{- end }}

{{/* agent.checkRecorder fails for the values that ask for something that throughAPI can't give. */}}
{{- define "agent.checkRecorder" -}}
{{- $v := .Values }}
{{- if $v.noEncryption }}
  {{- fail "a recording is always encrypted, because the API server shows Secrets as plain text: use recipients instead of noEncryption" }}
{{- end }}
{{- $files := eq (include "agent.nodeFiles" .) "true" }}
{{- range $name, $set := dict "node" $v.node "nodeFiles" $files "defrag" $v.defrag.enabled "prometheusRule" $v.prometheusRule.enabled "dashboard" $v.dashboard.enabled }}
  {{- if $set }}{{ fail (printf "%s is only for a backup of etcd: leave it out with throughAPI" $name) }}{{ end }}
{{- end }}
{{- end }}
