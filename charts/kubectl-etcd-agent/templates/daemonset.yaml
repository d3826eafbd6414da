{{- if not .Values.throughAPI }}
{{- include "agent.check" . }}
{{- $v := .Values }}
{{- $folder := hasPrefix "/" $v.archive }}
{{- $metrics := or $v.metrics.enabled $v.podMonitor.enabled }}
{{- $account := include "agent.serviceAccount" . }}
{{- $labels := include "agent.labels" . | fromYaml }}
{{- if and $account (hasPrefix "azblob:" $v.archive) }}{{ $_ := set $labels "azure.workload.identity/use" "true" }}{{ end }}
{{- $annotations := dict }}
{{- $heartbeat := include "agent.heartbeatSecret" . }}
{{- $nodeFiles := include "agent.nodeFiles" . }}
{{- $flagsFile := "/var/lib/kubelet/kubeadm-flags.env" }}
{{- $nodePaths := list }}
{{- if eq $nodeFiles "true" }}{{ $nodePaths = concat (list "/etc/kubernetes" $flagsFile) (($v.nodeFiles | default dict).folders | default list) | uniq | sortAlpha }}{{ end }}
{{- with $v.storeCA }}{{ $_ := set $annotations "kubectl-etcd.dev/store-ca" . }}{{ end }}
{{- with $v.trustedWriter }}{{ $_ := set $annotations "kubectl-etcd.dev/writer" (regexFind "ssh-ed25519 [^ ]+" (trim .)) }}{{ end }}

{{- $args := concat (list "agent" "run" "--agent-port" $v.agentPort "--scratch-dir" "/scratch") (include "agent.certFlags" . | splitList " ") }}
{{- $args = concat $args (list "--endpoints" $v.etcd.endpoint "--archive-etcd" $v.etcd.name) }}
{{- $args = concat $args (list "--prove-every" (eq (include "agent.seconds" $v.proveEvery) "0" | ternary "0s" $v.proveEvery)) }}
{{- $args = concat $args (include "agent.archiveArgs" . | fromJsonArray) }}
{{- with $nodeFiles }}{{ $args = append $args (print "--store-node-files=" .) }}{{ end }}
{{- range ($v.nodeFiles | default dict).recipients }}{{ $args = concat $args (list "--node-files-recipient" (trim .)) }}{{ end }}
{{- if $nodePaths }}{{ $args = concat $args (list "--node-files-root" "/node") }}{{ end }}
{{- if $v.signKeySecret }}{{ $args = concat $args (list "--sign-key" "/writer-key/sign-key") }}{{ end }}
{{- include "agent.checkUpgrade" (dict "root" . "args" $args) }}
{{- include "agent.checkSigning" . }}
{{- if $v.storeCA }}{{ $args = concat $args (list "--store-ca" "/store-ca/ca.crt") }}{{ end }}
{{- if $heartbeat }}{{ $args = concat $args (list "--heartbeat-file" "/heartbeat/url") }}{{ end -}}

apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: {{ quote .Release.Name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "agent.labels" . | nindent 4 }}
spec:
  selector:
    matchLabels: {{- include "agent.labels" . | nindent 6 }}
  updateStrategy: {type: RollingUpdate}
  template:
    metadata:
      labels: {{- merge $labels ($v.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with merge $annotations ($v.podAnnotations | default dict) }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- include "agent.pod" . | nindent 6 }}
      dnsPolicy: {{ include "agent.clusterDNS" . | empty | ternary "Default" "ClusterFirstWithHostNet" }}
      priorityClassName: {{ $v.priorityClassName | default "system-node-critical" | quote }}
      terminationGracePeriodSeconds: 60
      {{- with $account }}
      serviceAccountName: {{ quote . }}
      {{- end }}
      containers:
        - name: backup
          {{- include "agent.container" (dict "root" . "folder" (or $folder $nodePaths)) | nindent 10 }}
          {{- include "agent.args" $args | nindent 10 }}
          env:
            - {name: KUBECTL_ETCD_AGENT_NODE, valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}
            - {name: KUBECTL_ETCD_AGENT_POD, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            {{- with $v.extraEnv }}{{ toYaml . | nindent 12 }}{{ end }}
          {{- with $v.existingSecret }}
          envFrom:
            - secretRef: {name: {{ quote . }}}
          {{- end }}
          {{- if $metrics }}
          ports:
            - {name: metrics, containerPort: {{ int $v.metrics.port }}}
          {{- end }}
          readinessProbe:
            httpGet: {host: 127.0.0.1, port: {{ int $v.agentPort }}, path: /readyz}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 5
          livenessProbe:
            httpGet: {host: 127.0.0.1, port: {{ int $v.agentPort }}, path: /livez}
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            {{- include "agent.mounts" . | nindent 12 }}
            {{- if $folder }}
            - {name: archive, mountPath: {{ quote $v.archive }}}
            {{- end }}
            {{- if $v.signKeySecret }}
            - {name: sign-key, mountPath: /writer-key, readOnly: true}
            {{- end }}
            - {name: waiting, mountPath: /scratch/waiting}
            {{- range $i, $path := $nodePaths }}
            - {name: node-files-{{ $i }}, mountPath: {{ print "/node" $path | quote }}, readOnly: true}
            {{- end }}
            {{- if $v.storeCA }}
            - {name: store-ca, mountPath: /store-ca, readOnly: true}
            {{- end }}
            {{- if $heartbeat }}
            - {name: heartbeat, mountPath: /heartbeat, readOnly: true}
            {{- end }}
            {{- with $v.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        {{- include "agent.volumes" . | nindent 8 }}
        {{- if $folder }}
        - {name: archive, hostPath: {path: {{ quote $v.archive }}, type: Directory}}
        {{- end }}
        {{- with $v.signKeySecret }}
        - {name: sign-key, secret: {secretName: {{ quote . }}, defaultMode: 256}} # 0400
        {{- end }}
        - {name: waiting, hostPath: {path: /var/lib/kubectl-etcd-waiting, type: DirectoryOrCreate}}
        {{- range $i, $path := $nodePaths }}
        - {name: node-files-{{ $i }}, hostPath: {path: {{ quote $path }}, type: {{ eq $path $flagsFile | ternary "FileOrCreate" "DirectoryOrCreate" }}}}
        {{- end }}
        {{- if $v.storeCA }}
        - name: store-ca
          downwardAPI:
            items:
              - {path: ca.crt, fieldRef: {fieldPath: "metadata.annotations['kubectl-etcd.dev/store-ca']"}}
        {{- end }}
        {{- with $heartbeat }}
        - {name: heartbeat, secret: {secretName: {{ quote . }}, defaultMode: 256, optional: true}} # the backup starts without it
        {{- end }}
        {{- with $v.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
