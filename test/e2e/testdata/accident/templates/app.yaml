{{- $name := .Release.Name }}
{{- $ns := .Release.Namespace }}
{{- range list "web" "guard" }}
---
apiVersion: v1
kind: ServiceAccount
metadata: {name: {{ . }}, namespace: {{ $ns }}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: {{ . }}, namespace: {{ $ns }}}
data: {color: {{ $.Values.color | default "green" }}}
---
apiVersion: v1
kind: Secret
metadata: {name: {{ . }}, namespace: {{ $ns }}}
stringData: {password: sesame}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata: {name: {{ $name }}-{{ . }}}
rules: [{apiGroups: [""], resources: [pods], verbs: [get]}]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata: {name: {{ $name }}-{{ . }}}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: ClusterRole, name: {{ $name }}-{{ . }}}
subjects: [{kind: ServiceAccount, name: {{ . }}, namespace: {{ $ns }}}]
---
apiVersion: v1
kind: Service
metadata: {name: {{ . }}, namespace: {{ $ns }}}
spec: {selector: {app: {{ . }}}, ports: [{port: 443}]}
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: {{ . }}, namespace: {{ $ns }}}
spec:
  selector: {matchLabels: {app: {{ . }}}}
  template:
    metadata: {labels: {app: {{ . }}, release: {{ $name }}}}
    spec:
      serviceAccountName: {{ . }}
      terminationGracePeriodSeconds: 1
      tolerations: [{operator: Exists}]
      containers: [{name: c, image: "registry.k8s.io/pause:3.10.2"}]
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: {{ . }}, namespace: {{ $ns }}}
spec: {maxUnavailable: 1, selector: {matchLabels: {app: {{ . }}}}}
{{- end }}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: {{ $name }}-data}
spec:
  capacity: {storage: 1Gi}
  accessModes: [ReadWriteOnce]
  persistentVolumeReclaimPolicy: Retain
  hostPath: {path: /tmp/{{ $name }}-data}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata: {name: data, namespace: {{ $ns }}}
spec: {volumeName: {{ $name }}-data, accessModes: [ReadWriteOnce], storageClassName: "", resources: {requests: {storage: 1Gi}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata: {name: web, namespace: {{ $ns }}}
spec: {podSelector: {matchLabels: {app: web}}, ingress: [{}]}
---
apiVersion: batch/v1
kind: CronJob
metadata: {name: report, namespace: {{ $ns }}}
spec:
  schedule: "0 0 1 1 *"
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: none}]}}}}
{{- if .Values.resources }}
---
# Nothing answers it, so it refuses the application's own Pods. It is installed when they run.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingWebhookConfiguration
metadata: {name: {{ $name }}-guard}
webhooks:
- name: guard.example.com
  admissionReviewVersions: [v1]
  sideEffects: None
  failurePolicy: Fail
  timeoutSeconds: 1
  clientConfig: {service: {namespace: {{ $ns }}, name: guard}}
  objectSelector: {matchLabels: {release: {{ $name }}, app: guard}}
  rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]
{{- end }}
