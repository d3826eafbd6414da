{{/* What the pods of the DaemonSet and the CronJob have in common. The tests compare both with agent manifest. */}}

{{- define "agent.pod" -}}
automountServiceAccountToken: false
enableServiceLinks: false
hostNetwork: true
tolerations:
  - operator: Exists
securityContext:
  runAsUser: 0
  seccompProfile: {type: RuntimeDefault}
  seLinuxOptions: {type: spc_t}
affinity:
  nodeAffinity:
    requiredDuringSchedulingIgnoredDuringExecution:
      nodeSelectorTerms:
        - matchExpressions:
            - {key: node-role.kubernetes.io/control-plane, operator: Exists}
          {{- with .Values.node }}
          matchFields:
            - {key: metadata.name, operator: In, values: [{{ quote . }}]}
          {{- end }}
{{- end }}

{{- define "agent.container" -}}
image: {{ include "agent.image" . | quote }}
imagePullPolicy: IfNotPresent
securityContext:
  allowPrivilegeEscalation: false
  readOnlyRootFilesystem: true
  capabilities: {drop: [ALL]}
resources:
  requests: {cpu: 50m, memory: 128Mi}
  limits: {memory: 1Gi}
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

{{- define "agent.mounts" -}}
- {name: ca, mountPath: /etcd-certs/ca.crt, readOnly: true}
- {name: cert, mountPath: /etcd-certs/client.crt, readOnly: true}
- {name: key, mountPath: /etcd-certs/client.key, readOnly: true}
- {name: scratch, mountPath: /scratch}
{{- end }}

{{/* The three files are mounted one by one, because their folder also has the CA's private key. */}}
{{- define "agent.volumes" -}}
- {name: ca, hostPath: {path: {{ quote .Values.etcd.ca }}, type: File}}
- {name: cert, hostPath: {path: {{ quote .Values.etcd.cert }}, type: File}}
- {name: key, hostPath: {path: {{ quote .Values.etcd.key }}, type: File}}
- {name: scratch, emptyDir: {}}
{{- end }}
