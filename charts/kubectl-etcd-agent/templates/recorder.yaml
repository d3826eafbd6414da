{{- if .Values.throughAPI }}
{{- include "agent.check" . }}
{{- include "agent.checkRecorder" . }}
{{- $v := .Values }}
{{- $name := .Release.Name }}
{{- $metrics := or $v.metrics.enabled $v.podMonitor.enabled }}
{{- $identity := include "agent.serviceAccount" . }}
{{- $heartbeat := include "agent.heartbeatSecret" . }}
{{- $labels := include "agent.labels" . | fromYaml }}
{{- if and $identity (hasPrefix "azblob:" $v.archive) }}{{ $_ := set $labels "azure.workload.identity/use" "true" }}{{ end }}
{{- $annotations := dict }}
{{- if not $identity }}{{ $_ := set $annotations "kubectl-etcd.dev/own-account" "true" }}{{ end }}
{{- with $v.storeCA }}{{ $_ := set $annotations "kubectl-etcd.dev/store-ca" . }}{{ end }}
{{- with $v.trustedWriter }}{{ $_ := set $annotations "kubectl-etcd.dev/writer" (regexFind "ssh-ed25519 [^ ]+" (trim .)) }}{{ end }}

{{- $args := list "agent" "run" "--through-api" "--agent-port" $v.agentPort "--scratch-dir" "/scratch" }}
{{- $args = concat $args (include "agent.archiveArgs" . | fromJsonArray) }}
{{- with $v.leaveOut }}{{ $args = concat $args (list "--leave-out" (sortAlpha . | uniq | join ",")) }}{{ end }}
{{- if $v.signKeySecret }}{{ $args = concat $args (list "--sign-key" "/writer-key/sign-key") }}{{ end }}
{{- include "agent.checkUpgrade" (dict "root" . "args" $args) }}
{{- include "agent.checkSigning" . }}
{{- if $v.storeCA }}{{ $args = concat $args (list "--store-ca" "/store-ca/ca.crt") }}{{ end }}
{{- if $heartbeat }}{{ $args = concat $args (list "--heartbeat-file" "/heartbeat/url") }}{{ end }}

{{- if not $identity }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "agent.labels" . | nindent 4 }}
automountServiceAccountToken: false
---
{{- end }}
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: {{ quote $name }}
  labels: {{- include "agent.labels" . | nindent 4 }}
rules:
  - {apiGroups: ["*"], resources: ["*"], verbs: [list, watch]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: {{ quote $name }}
  labels: {{- include "agent.labels" . | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ quote $name }}}
subjects:
  - {kind: ServiceAccount, namespace: {{ quote .Release.Namespace }}, name: {{ $identity | default $name | quote }}}
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ quote $name }}
  namespace: {{ quote .Release.Namespace }}
  labels: {{- include "agent.labels" . | nindent 4 }}
spec:
  replicas: 1
  selector:
    matchLabels: {{- include "agent.labels" . | nindent 6 }}
  strategy: {type: RollingUpdate, rollingUpdate: {maxSurge: 1, maxUnavailable: 0}}
  template:
    metadata:
      labels: {{- merge $labels ($v.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with merge $annotations ($v.podAnnotations | default dict) }}
      annotations: {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      serviceAccountName: {{ $identity | default $name | quote }}
      automountServiceAccountToken: true
      enableServiceLinks: false
      dnsPolicy: {{ include "agent.clusterDNS" . | empty | ternary "Default" "ClusterFirst" }}
      terminationGracePeriodSeconds: 60
      nodeSelector: {{- merge (dict) ($v.nodeSelector | default dict) (dict "kubernetes.io/os" "linux") | toYaml | nindent 8 }}
      {{- range $field := list "imagePullSecrets" "affinity" "tolerations" "priorityClassName" }}
        {{- with get $v $field }}{{ dict $field . | toYaml | nindent 6 }}{{ end }}
      {{- end }}
      securityContext:
        runAsNonRoot: true
        seccompProfile: {type: RuntimeDefault}
      containers:
        - name: record
          image: {{ include "agent.image" . | quote }}
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          resources: {{- toYaml $v.resources | nindent 12 }}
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
            httpGet: {port: {{ int $v.agentPort }}, path: /readyz}
            periodSeconds: 3
            timeoutSeconds: 3
            failureThreshold: 5
          livenessProbe:
            httpGet: {port: {{ int $v.agentPort }}, path: /livez}
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 15
          terminationMessagePolicy: FallbackToLogsOnError
          volumeMounts:
            - {name: scratch, mountPath: /scratch}
            {{- if $v.signKeySecret }}
            - {name: sign-key, mountPath: /writer-key, readOnly: true}
            {{- end }}
            {{- if $v.storeCA }}
            - {name: store-ca, mountPath: /store-ca, readOnly: true}
            {{- end }}
            {{- if $heartbeat }}
            - {name: heartbeat, mountPath: /heartbeat, readOnly: true}
            {{- end }}
            {{- with $v.extraVolumeMounts }}{{ toYaml . | nindent 12 }}{{ end }}
      volumes:
        - {name: scratch, emptyDir: {}}
        {{- with $v.signKeySecret }}
        - {name: sign-key, secret: {secretName: {{ quote . }}, defaultMode: 292}} # 0444, because the pod names no user
        {{- end }}
        {{- if $v.storeCA }}
        - name: store-ca
          downwardAPI:
            items:
              - {path: ca.crt, fieldRef: {fieldPath: "metadata.annotations['kubectl-etcd.dev/store-ca']"}}
        {{- end }}
        {{- with $heartbeat }}
        - {name: heartbeat, secret: {secretName: {{ quote . }}, defaultMode: 292, optional: true}} # the recording starts without it
        {{- end }}
        {{- with $v.extraVolumes }}{{ toYaml . | nindent 8 }}{{ end }}
{{- end }}
