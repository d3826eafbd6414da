{{/* agent.keep is the value keep with its defaults, as YAML. An empty within comes from an earlier chart, through
--reuse-values. There, 0 meant that a rule was not set. */}}
{{- define "agent.keep" -}}
{{- $keep := .Values.keep | default dict | deepCopy }}
{{- if eq (toJson $keep.within) `""` }}
  {{- range $rule, $value := $keep }}{{ if not $value }}{{ $_ := unset $keep $rule }}{{ end }}{{ end }}
{{- else if eq (toString $keep.within) "0" }}
  {{- $_ := set $keep "within" 0 }}
{{- end }}
{{- if not (or $keep.all (and $keep.maxSize (omit $keep "maxSize" | values | compact | empty))) }}
  {{- range $rule, $value := dict "within" "48h" "daily" 14 }}
    {{- if kindIs "invalid" (index $keep $rule) }}{{ $_ := set $keep $rule $value }}{{ end }}
  {{- end }}
{{- end }}
{{- toYaml $keep }}
{{- end }}

{{/* agent.checkUpgrade fails if the new arguments lack a rule or a key of the installed agents, and the values don't say so.
Without a cluster it checks nothing. */}}
{{- define "agent.checkUpgrade" -}}
{{- $v := .root.Values }}
{{- $next := toStrings .args }}
{{- $keep := include "agent.keep" .root | fromYaml }}
{{- $kinds := empty $v.throughAPI | ternary (list "DaemonSet" "Deployment") (list "Deployment" "DaemonSet") }}
{{- $installed := lookup "apps/v1" (first $kinds) .root.Release.Namespace .root.Release.Name }}
{{- $other := lookup "apps/v1" (last $kinds) .root.Release.Namespace .root.Release.Name | dig "metadata" "labels" "app.kubernetes.io/name" "" }}
{{- if eq $other (empty $v.throughAPI | ternary "kubectl-etcd-recorder" "kubectl-etcd-agent") }}
  {{- fail "throughAPI differs from the installed release, whose agents would end: set it as before, or install a release with another name" }}
{{- end }}
{{- range dig "spec" "template" "spec" "containers" list $installed }}
  {{- $args := .args | default list }}
  {{- $sameArchive := and (has $v.archive $args) (has (include "agent.archiveName" $.root) $args) }}
  {{- $sameSignKey := false }}
  {{- range dig "spec" "template" "spec" "volumes" list $installed }}
    {{- if and (eq .name "sign-key") (eq (dig "secret" "secretName" "" .) $v.signKeySecret) }}{{ $sameSignKey = true }}{{ end }}
  {{- end }}
  {{- $before := "" }}
  {{- range $arg := $args }}
    {{- $rule := trimPrefix "--keep-" $arg }}
    {{- if and (eq $before "--recipient") $v.noEncryption }}
      {{- if $sameArchive }}{{ fail "noEncryption needs a new archive, because this one is encrypted, and stays so: set another archiveName" }}{{ end }}
    {{- else if has $before (list "--recipient" "--node-files-recipient") }}
      {{- $keys := eq $before "--recipient" | ternary $v.recipients ($v.nodeFiles | default dict).recipients | default list }}
      {{- $key := regexFind "^(ssh-[^ ]+ +)?[^ ]+" $arg }}
      {{- $named := concat $keys ($v.droppedRecipients | default list) | join " " }}
      {{- if not (contains $key $named) }}
        {{- fail (printf "the installed agents encrypt for %s, which is missing: add it again, or list it in droppedRecipients and keep its private key for the earlier backups" $arg) }}
      {{- else if and (eq $before "--recipient") $sameSignKey (not $sameArchive) (not (contains $key (join " " $keys))) }}
        {{- fail (printf "the key in signKeySecret is in the old backups, which a dropped key can read: create a new one from the new key file, and set the values that this prints: %s --identity FILE" (include "agent.signKeyCommand" $.root)) }}
      {{- end }}
    {{- else if has $arg $next }}
    {{- else if and (eq $arg "--sign-key") $sameArchive }}
      {{- fail "signKeySecret is missing, and this archive is signed, and stays so: set it again, or set another archiveName" }}
    {{- else if and (hasPrefix "--keep-" $arg) (not $keep.all) (kindIs "invalid" (index $keep $rule)) }}
      {{- fail (printf "keep.%s is missing, and the installed agents have it: set it again, or set it to %s to delete those backups" $rule (eq $rule "all" | ternary "false" "0")) }}
    {{- end }}
    {{- $before = $arg }}
  {{- end }}
{{- end }}
{{- end }}

{{/* agent.signKeyCommand is the command line that creates the signing key of this release. */}}
{{- define "agent.signKeyCommand" -}}
kubectl etcd agent sign-key '{{ replace "'" `'\''` .Values.archive }}' --archive-name {{ include "agent.archiveName" . }}
{{- if .Values.throughAPI }} --through-api{{ else if ne .Values.etcd.name "main" }} --etcd {{ .Values.etcd.name }}{{ end }}
{{- if ne .Release.Name (empty .Values.throughAPI | ternary "kubectl-etcd-agent" "kubectl-etcd-recorder") }} --agent-name {{ .Release.Name }}{{ end }}
{{- if ne .Release.Namespace (empty .Values.throughAPI | ternary "kube-system" "kubectl-etcd") }} --agent-namespace {{ .Release.Namespace }}{{ end }}
{{- if .Values.noEncryption }} --random{{ else if .Values.existingSecret }} --env-from {{ .Values.existingSecret }}{{ end }}
{{- end }}

{{/* agent.checkSigning fails unless the agents sign with a key that readers can know, or the values say that they don't. The
chart can't create that key: with helm template and Argo CD, it would change each time, and be part of the manifest. */}}
{{- define "agent.checkSigning" -}}
{{- $v := .Values }}
{{- if eq (toString $v.sign) "false" }}
  {{- if or $v.signKeySecret $v.trustedWriter }}
    {{- fail "sign=false can't be combined with signKeySecret or trustedWriter: leave out one" }}
  {{- end }}
{{- else if not $v.signKeySecret }}
  {{- fail (printf "signKeySecret is missing, so whoever can write to the store could forge a backup (sign=false accepts that). Create the Secret, and set the values that this prints: %s" (include "agent.signKeyCommand" .)) }}
{{- else if not (regexMatch "^[a-z0-9.-]+$" $v.signKeySecret) }}
  {{- fail "signKeySecret is not the name of a Secret: keep the key itself out of the values" }}
{{- else if not $v.trustedWriter }}
  {{- fail (printf "trustedWriter is missing, by which readers recognize the agents' backups. Set the value that this prints: %s --secret %s" (include "agent.signKeyCommand" .) $v.signKeySecret) }}
{{- else if not (regexMatch "^ssh-ed25519 [A-Za-z0-9+/]{68}( .*)?$" (trim $v.trustedWriter)) }}
  {{- fail "trustedWriter is not a public signing key: use the one that kubectl etcd agent sign-key prints, which begins with ssh-ed25519" }}
{{- end }}
{{- end }}
